/// The routes that describe the daemon: information, events, metrics and the audit log.
@NullMarked
package dev.skein.api.endpoint.system;

import org.jspecify.annotations.NullMarked;
