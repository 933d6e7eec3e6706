/// What the features need to describe their problems.
@NullMarked
package dev.skein.manager.problem.state;

import org.jspecify.annotations.NullMarked;
