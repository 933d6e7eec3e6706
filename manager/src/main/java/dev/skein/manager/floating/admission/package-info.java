/// Validates the settings of the floating address.
@NullMarked
package dev.skein.manager.floating.admission;

import org.jspecify.annotations.NullMarked;
