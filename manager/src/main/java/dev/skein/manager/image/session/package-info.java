/// Tells nodes when their set of images has changed.
@NullMarked
package dev.skein.manager.image.session;

import org.jspecify.annotations.NullMarked;
