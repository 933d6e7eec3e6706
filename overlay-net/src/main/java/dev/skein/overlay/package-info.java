/// Attaches tasks to networks: the node's own, or overlay networks in a namespace of their own.
@NullMarked
package dev.skein.overlay;

import org.jspecify.annotations.NullMarked;
