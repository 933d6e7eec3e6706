/// Keeps two copies of each of the cluster's images, and removes the images that nobody needs.
@NullMarked
package dev.skein.manager.image.plan;

import org.jspecify.annotations.NullMarked;
