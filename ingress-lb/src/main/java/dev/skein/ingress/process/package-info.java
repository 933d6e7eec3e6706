/// The HTTP proxy is a JVM of its own, with the optimizing compiler and BoringSSL, and without
/// root. The daemon binds the sockets and lends them to the proxy. `ProxySupervisor` starts, adopts
/// and retires proxies, and holds back a drain until all of them have let go. `proxy.proto` has
/// their protocol, which must work between releases.
@NullMarked
package dev.skein.ingress.process;

import org.jspecify.annotations.NullMarked;
