/// The metrics of the usage history.
@NullMarked
package dev.skein.model.capacity;

import org.jspecify.annotations.NullMarked;
