/// Finds the problems of nodes.
@NullMarked
package dev.skein.manager.node.query;

import org.jspecify.annotations.NullMarked;
