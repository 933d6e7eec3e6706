/// The request log of a node. The HTTP proxy writes it, and the daemon reads it. `RequestLogFiles`
/// defines its layout, and `RequestLogFormat` its lines.
@NullMarked
package dev.skein.ingress.requestlog;

import org.jspecify.annotations.NullMarked;
