/// The node's volumes: their store, their first content, and their API.
@NullMarked
package dev.skein.worker.volume;

import org.jspecify.annotations.NullMarked;
