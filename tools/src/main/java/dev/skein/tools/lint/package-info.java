/// Runs the linters against a finished build, for `tools/lint`.
@NullMarked
package dev.skein.tools.lint;

import org.jspecify.annotations.NullMarked;
