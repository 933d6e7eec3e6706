/// Finds the channels that fail.
@NullMarked
package dev.skein.manager.alert.query;

import org.jspecify.annotations.NullMarked;
