/// The client of image registries: where they answer, and how a node logs in.
@NullMarked
package dev.skein.worker.image.registry;

import org.jspecify.annotations.NullMarked;
