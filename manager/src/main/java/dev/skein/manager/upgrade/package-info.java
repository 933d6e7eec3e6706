/// Rolls a package over the nodes: the leader's part.
@NullMarked
package dev.skein.manager.upgrade;

import org.jspecify.annotations.NullMarked;
