/// Admits the changes that would separate a replica from its data: refuses them, moves the data, or
/// records that a user has abandoned it.
@NullMarked
package dev.skein.manager.volume.placement;

import org.jspecify.annotations.NullMarked;
