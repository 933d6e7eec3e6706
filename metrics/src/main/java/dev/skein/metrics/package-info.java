/// What the parts of a daemon count and measure, and how they report it.
@NullMarked
package dev.skein.metrics;

import org.jspecify.annotations.NullMarked;
