/// The endpoints of volumes, their jobs and their backups.
@NullMarked
package dev.skein.api.endpoint.volume;

import org.jspecify.annotations.NullMarked;
