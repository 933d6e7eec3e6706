/// Finds the problems of the cluster's own backups.
@NullMarked
package dev.skein.manager.backup.query;

import org.jspecify.annotations.NullMarked;
