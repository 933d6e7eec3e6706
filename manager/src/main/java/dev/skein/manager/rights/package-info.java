/// What a deployer may change. Pure functions of the state and the principal.
@NullMarked
package dev.skein.manager.rights;

import org.jspecify.annotations.NullMarked;
