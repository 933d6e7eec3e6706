package dev.skein.ingress.requestlog;

/// Where the requests of a route are logged.
///
/// @param exported whether the route sets `access-log`, so that its lines also go to `access.log`
///   and to the syslog receiver. Such lines have segments of their own, and forwarding reads no
///   others.
public record LogDestination(String serviceId, boolean exported) {}
