/// Carries blobs, volumes and guests' memory between nodes over mutual TLS, and keeps the blobs
/// that the node holds for the cluster. `ImageReplicator` removes blobs that the node was never
/// asked to hold only after an hour of a session, because after a restore the node may have an
/// image's last copy.
@NullMarked
package dev.skein.worker.transfer;

import org.jspecify.annotations.NullMarked;
