/// Finds the problems of stacks.
@NullMarked
package dev.skein.manager.stack.query;

import org.jspecify.annotations.NullMarked;
