/// The routes of networks.
@NullMarked
package dev.skein.api.route.network;

import org.jspecify.annotations.NullMarked;
