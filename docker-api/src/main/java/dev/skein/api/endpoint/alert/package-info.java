/// The operations on problems, channels and mutes.
@NullMarked
package dev.skein.api.endpoint.alert;

import org.jspecify.annotations.NullMarked;
