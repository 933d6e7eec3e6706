/// Carries the rounds of standbys over the port of `worker.transfer`.
@NullMarked
package dev.skein.worker.volume.round;

import org.jspecify.annotations.NullMarked;
