/// IP addresses, their ranges, and the proxies for outbound connections.
@NullMarked
package dev.skein.common.net;

import org.jspecify.annotations.NullMarked;
