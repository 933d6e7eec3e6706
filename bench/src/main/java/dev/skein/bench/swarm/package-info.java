/// Containers on Skein beside a real Docker Swarm.
@NullMarked
package dev.skein.bench.swarm;

import org.jspecify.annotations.NullMarked;
