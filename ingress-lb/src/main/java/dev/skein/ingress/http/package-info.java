/// The HTTP proxy's event loops, for routes and for ports with `app=http`.
///
/// An `HttpListener` accepts a `ClientConnection`, and `ProtocolDetector` chooses its protocol.
/// Each request is an `Exchange` between a `Downstream` and an `Upstream`, which speak HTTP/1.1 or
/// HTTP/2 independently. `Router` decides about the request, `ClientQuota` shares descriptors and
/// memory among clients, and one sweep in `HttpLoop` checks all time limits. Classes are confined
/// to their event loop unless they say otherwise.
@NullMarked
package dev.skein.ingress.http;

import org.jspecify.annotations.NullMarked;
