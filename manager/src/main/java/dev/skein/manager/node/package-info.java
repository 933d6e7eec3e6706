/// Pure queries about nodes.
@NullMarked
package dev.skein.manager.node;

import org.jspecify.annotations.NullMarked;
