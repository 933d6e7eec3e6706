/// The endpoints that describe the daemon: information, events and metrics.
@NullMarked
package dev.skein.api.endpoint.system;

import org.jspecify.annotations.NullMarked;
