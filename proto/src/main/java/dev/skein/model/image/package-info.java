/// The names and filters of images, and the logins for registries.
@NullMarked
package dev.skein.model.image;

import org.jspecify.annotations.NullMarked;
