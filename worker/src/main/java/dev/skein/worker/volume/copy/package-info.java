/// Copies volumes between nodes with rsync.
@NullMarked
package dev.skein.worker.volume.copy;

import org.jspecify.annotations.NullMarked;
