/// The endpoints of images and registries.
@NullMarked
package dev.skein.api.endpoint.image;

import org.jspecify.annotations.NullMarked;
