/// Finds the images that lack copies.
@NullMarked
package dev.skein.manager.image.query;

import org.jspecify.annotations.NullMarked;
