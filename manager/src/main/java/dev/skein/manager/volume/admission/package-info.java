/// Validates repositories and backup settings, and warns of changes that part a replica from its
/// data.
@NullMarked
package dev.skein.manager.volume.admission;

import org.jspecify.annotations.NullMarked;
