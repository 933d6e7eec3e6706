/// The node's volumes: their store, their first content, and their API.
@NullMarked
package dev.skein.worker.volume.store;

import org.jspecify.annotations.NullMarked;
