/// The HTTP proxy's event loops, for routes and for ports with `app=http`.
///
/// A `Door` accepts a `Connection`, whose `Greeting` chooses the protocol. Each request is an
/// `Exchange` between a `Downstream` and a `Link` to a replica, which speak HTTP/1.1 or HTTP/2
/// independently. Classes are confined to their event loop unless they say otherwise.
@NullMarked
package dev.skein.ingress.http;

import org.jspecify.annotations.NullMarked;
