/// The mesh in the kernel: nftables in front of the proxy. See docs/reference/mesh.md.
@NullMarked
package dev.skein.ingress.kernel;

import org.jspecify.annotations.NullMarked;
