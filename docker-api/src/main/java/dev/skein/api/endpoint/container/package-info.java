/// The routes of this node's containers and volumes.
@NullMarked
package dev.skein.api.endpoint.container;

import org.jspecify.annotations.NullMarked;
