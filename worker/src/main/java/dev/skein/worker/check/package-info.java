/// Finds out whether this node's disk, containerd and ways to its peers work. The node's
/// description carries the results to the leader.
@NullMarked
package dev.skein.worker.check;

import org.jspecify.annotations.NullMarked;
