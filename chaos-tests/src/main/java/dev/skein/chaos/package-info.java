/// The fault laboratory.
@NullMarked
package dev.skein.chaos;

import org.jspecify.annotations.NullMarked;
