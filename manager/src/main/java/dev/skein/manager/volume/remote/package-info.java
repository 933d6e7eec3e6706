/// Reads backup repositories through the nodes that have restic.
@NullMarked
package dev.skein.manager.volume.remote;

import org.jspecify.annotations.NullMarked;
