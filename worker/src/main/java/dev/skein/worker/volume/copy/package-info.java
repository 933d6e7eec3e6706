/// Copies a volume's changed files on its own node with rsync, so that a backup's pause is short.
@NullMarked
package dev.skein.worker.volume.copy;

import org.jspecify.annotations.NullMarked;
