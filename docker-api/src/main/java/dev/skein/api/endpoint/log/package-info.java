/// Streams the logs of services, tasks and containers.
@NullMarked
package dev.skein.api.endpoint.log;

import org.jspecify.annotations.NullMarked;
