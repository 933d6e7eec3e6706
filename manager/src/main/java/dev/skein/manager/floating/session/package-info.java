/// Tells the nodes the floating address.
@NullMarked
package dev.skein.manager.floating.session;

import org.jspecify.annotations.NullMarked;
