/// The routes of this node's images, and of registries.
@NullMarked
package dev.skein.api.endpoint.image;

import org.jspecify.annotations.NullMarked;
