/// Attaches tasks to the network: addresses, ports and, later, overlay networks.
@NullMarked
package dev.skein.overlay;

import org.jspecify.annotations.NullMarked;
