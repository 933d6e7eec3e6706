/// Chooses the holder of the floating address, and runs its job.
@NullMarked
package dev.skein.manager.floating.plan;

import org.jspecify.annotations.NullMarked;
