/// The routes that describe the daemon: information, events, metrics and the audit log.
@NullMarked
package dev.skein.api.route.system;

import org.jspecify.annotations.NullMarked;
