/// The addresses that a node listens on and advertises.
@NullMarked
package dev.skein.node.address;

import org.jspecify.annotations.NullMarked;
