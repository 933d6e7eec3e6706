/// The routes of the swarm and its nodes.
@NullMarked
package dev.skein.api.route.swarm;

import org.jspecify.annotations.NullMarked;
