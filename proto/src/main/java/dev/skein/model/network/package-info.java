/// What networks, subnets and ports mean.
@NullMarked
package dev.skein.model.network;

import org.jspecify.annotations.NullMarked;
