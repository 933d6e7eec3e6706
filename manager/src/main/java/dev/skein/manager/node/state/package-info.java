/// Pure queries of the nodes' health.
@NullMarked
package dev.skein.manager.node.state;

import org.jspecify.annotations.NullMarked;
