/// Pure queries about the tunnel.
@NullMarked
package dev.skein.manager.tunnel.state;

import org.jspecify.annotations.NullMarked;
