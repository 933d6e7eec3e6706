/// The HTTP server with its listeners, connections and limits. It knows no specific endpoint or
/// message.
@NullMarked
package dev.skein.api.http;

import org.jspecify.annotations.NullMarked;
