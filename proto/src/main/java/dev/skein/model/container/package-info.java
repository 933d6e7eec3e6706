/// What a container's settings mean, and which settings are valid.
@NullMarked
package dev.skein.model.container;

import org.jspecify.annotations.NullMarked;
