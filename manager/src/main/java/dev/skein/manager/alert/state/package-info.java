/// Pure queries about channels and mutes.
@NullMarked
package dev.skein.manager.alert.state;

import org.jspecify.annotations.NullMarked;
