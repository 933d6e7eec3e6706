/// Pure queries about the images that services and stacks use, for all other packages.
@NullMarked
package dev.skein.manager.image.state;

import org.jspecify.annotations.NullMarked;
