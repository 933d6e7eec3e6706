/// Adapts a service's number of replicas to the demand.
@NullMarked
package dev.skein.manager.service.autoscale;

import org.jspecify.annotations.NullMarked;
