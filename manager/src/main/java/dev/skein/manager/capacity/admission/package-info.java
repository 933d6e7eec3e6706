/// Validates requests to rebalance and to consolidate.
@NullMarked
package dev.skein.manager.capacity.admission;

import org.jspecify.annotations.NullMarked;
