/// Non-blocking sockets on Netty's event loops, without its pipelines.
@NullMarked
package dev.skein.ingress.socket;

import org.jspecify.annotations.NullMarked;
