/// Keeps replicas with their local volumes.
@NullMarked
package dev.skein.manager.volume;

import org.jspecify.annotations.NullMarked;
