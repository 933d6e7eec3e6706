/// What the managers have told a node about its networks.
@NullMarked
package dev.skein.overlay.table;

import org.jspecify.annotations.NullMarked;
