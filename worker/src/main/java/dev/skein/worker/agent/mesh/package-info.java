/// Gives the routing mesh its endpoints.
@NullMarked
package dev.skein.worker.agent.mesh;

import org.jspecify.annotations.NullMarked;
