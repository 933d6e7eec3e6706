/// Streams the logs of services, tasks and containers.
@NullMarked
package dev.skein.api.route.log;

import org.jspecify.annotations.NullMarked;
