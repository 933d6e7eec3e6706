/// Takes checkpoints of volumes on their node, and copies them back.
@NullMarked
package dev.skein.worker.volume.checkpoint;

import org.jspecify.annotations.NullMarked;
