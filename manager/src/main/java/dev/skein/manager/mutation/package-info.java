/// The requests that admission decides, its result, and the checks that all features' rules share.
@NullMarked
package dev.skein.manager.mutation;

import org.jspecify.annotations.NullMarked;
