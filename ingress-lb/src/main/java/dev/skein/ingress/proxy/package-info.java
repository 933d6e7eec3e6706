/// The mesh as a proxy in the daemon; needs no privileges.
@NullMarked
package dev.skein.ingress.proxy;

import org.jspecify.annotations.NullMarked;
