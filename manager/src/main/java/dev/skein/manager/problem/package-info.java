/// The one list of problems.
@NullMarked
package dev.skein.manager.problem;

import org.jspecify.annotations.NullMarked;
