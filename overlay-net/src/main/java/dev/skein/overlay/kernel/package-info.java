/// Drives the kernel's network: namespaces, and netlink, `ip`, `bridge` and `nft` in them.
@NullMarked
package dev.skein.overlay.kernel;

import org.jspecify.annotations.NullMarked;
