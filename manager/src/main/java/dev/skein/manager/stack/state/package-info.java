/// Pure queries about the members and images of stacks, for all other packages.
@NullMarked
package dev.skein.manager.stack.state;

import org.jspecify.annotations.NullMarked;
