/// The annotations that the tests of several modules share.
@NullMarked
package dev.skein.testing;

import org.jspecify.annotations.NullMarked;
