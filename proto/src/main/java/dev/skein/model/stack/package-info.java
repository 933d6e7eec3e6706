/// What a stack adds to its services: the fields of Compose, seeds and shared volumes.
@NullMarked
package dev.skein.model.stack;

import org.jspecify.annotations.NullMarked;
