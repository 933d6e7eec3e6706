/// Freezes the tasks of volumes, for backups and for the rounds of standbys.
@NullMarked
package dev.skein.worker.volume.freeze;

import org.jspecify.annotations.NullMarked;
