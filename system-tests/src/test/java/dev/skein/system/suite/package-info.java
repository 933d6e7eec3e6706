/// Tests of the test suite itself.
@NullMarked
package dev.skein.system.suite;

import org.jspecify.annotations.NullMarked;
