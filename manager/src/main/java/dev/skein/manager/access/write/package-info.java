/// Decides what a deployer may change, by pure functions of the state and the principal.
@NullMarked
package dev.skein.manager.access.write;

import org.jspecify.annotations.NullMarked;
