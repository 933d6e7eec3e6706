/// The endpoints of this node's containers.
@NullMarked
package dev.skein.api.endpoint.container;

import org.jspecify.annotations.NullMarked;
