/// What the HTTP proxy asks for each request and each TLS hello, without sockets. Begin at
/// [dev.skein.ingress.route.Router].
@NullMarked
package dev.skein.ingress.route;

import org.jspecify.annotations.NullMarked;
