/// The directories of the node's volumes, with their first content, their old copies and their API.
@NullMarked
package dev.skein.worker.volume.store;

import org.jspecify.annotations.NullMarked;
