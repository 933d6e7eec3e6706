/// The blobs that this node keeps for the cluster, and their way from node to node.
@NullMarked
package dev.skein.worker.transfer;

import org.jspecify.annotations.NullMarked;
