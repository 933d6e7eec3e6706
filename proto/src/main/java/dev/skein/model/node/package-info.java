/// A node's state, its availability and the skew of its clock.
@NullMarked
package dev.skein.model.node;

import org.jspecify.annotations.NullMarked;
