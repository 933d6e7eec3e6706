/// The kernel's network: namespaces, netlink, nftables and routes.
@NullMarked
package dev.skein.host.net;

import org.jspecify.annotations.NullMarked;
