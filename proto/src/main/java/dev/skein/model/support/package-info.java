/// The parts of a support bundle that a client also needs, for when its daemon is down.
@NullMarked
package dev.skein.model.support;

import org.jspecify.annotations.NullMarked;
