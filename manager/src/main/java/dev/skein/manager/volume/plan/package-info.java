/// Records the claims of volumes, begins their jobs, and takes the jobs through their phases.
@NullMarked
package dev.skein.manager.volume.plan;

import org.jspecify.annotations.NullMarked;
