/// The daemon's metrics in Prometheus' format, and its audit log.
@NullMarked
package dev.skein.node.monitor;

import org.jspecify.annotations.NullMarked;
