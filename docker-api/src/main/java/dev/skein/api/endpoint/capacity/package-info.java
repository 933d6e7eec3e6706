/// The endpoints of usage, capacity, rebalancing and consolidation.
@NullMarked
package dev.skein.api.endpoint.capacity;

import org.jspecify.annotations.NullMarked;
