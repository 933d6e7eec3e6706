/// The HTTP proxy compared with HAProxy, nginx, Caddy and Traefik.
@NullMarked
package dev.skein.bench.https;

import org.jspecify.annotations.NullMarked;
