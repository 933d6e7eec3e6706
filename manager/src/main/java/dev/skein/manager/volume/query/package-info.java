/// Finds the problems of volumes for the doctor and the dashboard.
@NullMarked
package dev.skein.manager.volume.query;

import org.jspecify.annotations.NullMarked;
