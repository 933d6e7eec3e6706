/// What a node offers to its own API: its containers, images and volumes, as gRPC services.
@NullMarked
package dev.skein.worker.local;

import org.jspecify.annotations.NullMarked;
