/// IP addresses, their ranges, and the proxies and gRPC settings for outbound connections.
@NullMarked
package dev.skein.common.net;

import org.jspecify.annotations.NullMarked;
