/// Runs the tests of one module without Maven, for `tools/junit`.
@NullMarked
package dev.skein.tools.junit;

import org.jspecify.annotations.NullMarked;
