/// Finds the problem of the floating address.
@NullMarked
package dev.skein.manager.floating.query;

import org.jspecify.annotations.NullMarked;
