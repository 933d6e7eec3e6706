/// Parts of the OCI runtime specification: what a container may do, and what it mounts.
@NullMarked
package dev.skein.worker.runtime.oci;

import org.jspecify.annotations.NullMarked;
