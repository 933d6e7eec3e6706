/// Derives the nodes' conditions, and replaces dead managers.
@NullMarked
package dev.skein.manager.node.plan;

import org.jspecify.annotations.NullMarked;
