/// Reads the floating address from the replicated state.
@NullMarked
package dev.skein.manager.floating.state;

import org.jspecify.annotations.NullMarked;
