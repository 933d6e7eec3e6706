/// What a deployer may change. Pure functions of the state and the principal.
@NullMarked
package dev.skein.manager.access.write;

import org.jspecify.annotations.NullMarked;
