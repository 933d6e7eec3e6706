/// Begins the moves, backups and restores of volumes, and takes them through their phases.
@NullMarked
package dev.skein.manager.volume.plan;

import org.jspecify.annotations.NullMarked;
