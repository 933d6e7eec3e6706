/// Allocates published ports to services.
@NullMarked
package dev.skein.manager.plan.allocate;

import org.jspecify.annotations.NullMarked;
