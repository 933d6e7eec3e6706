/// Backs up and restores volumes with restic, and keeps their tasks from spoiling a backup.
@NullMarked
package dev.skein.worker.volume.restic;

import org.jspecify.annotations.NullMarked;
