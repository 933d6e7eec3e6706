/// Validates the start and the stop of an upgrade.
@NullMarked
package dev.skein.manager.upgrade.admission;

import org.jspecify.annotations.NullMarked;
