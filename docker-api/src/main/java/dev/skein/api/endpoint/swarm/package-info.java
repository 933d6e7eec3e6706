/// The endpoints of the swarm and its nodes.
@NullMarked
package dev.skein.api.endpoint.swarm;

import org.jspecify.annotations.NullMarked;
