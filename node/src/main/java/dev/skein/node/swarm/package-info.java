/// Founding, joining and leaving a swarm.
@NullMarked
package dev.skein.node.swarm;

import org.jspecify.annotations.NullMarked;
