/// The rules and defaults of mounts, volumes, backups and standbys.
@NullMarked
package dev.skein.model.volume;

import org.jspecify.annotations.NullMarked;
