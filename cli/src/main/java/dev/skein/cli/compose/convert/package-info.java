/// Turns a Compose project into the specs of a stack, and the images that they need.
@NullMarked
package dev.skein.cli.compose.convert;

import org.jspecify.annotations.NullMarked;
