/// Validates changes to users, to tokens and to the managers' API port.
@NullMarked
package dev.skein.manager.access.admission;

import org.jspecify.annotations.NullMarked;
