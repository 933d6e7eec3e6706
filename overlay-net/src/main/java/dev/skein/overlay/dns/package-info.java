/// The name server in each task's namespace.
@NullMarked
package dev.skein.overlay.dns;

import org.jspecify.annotations.NullMarked;
