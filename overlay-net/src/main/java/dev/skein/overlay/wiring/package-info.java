/// Builds and repairs a node's namespaces, links and rules.
@NullMarked
package dev.skein.overlay.wiring;

import org.jspecify.annotations.NullMarked;
