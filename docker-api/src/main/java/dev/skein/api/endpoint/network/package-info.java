/// The endpoints of networks.
@NullMarked
package dev.skein.api.endpoint.network;

import org.jspecify.annotations.NullMarked;
