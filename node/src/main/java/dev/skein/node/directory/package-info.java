/// The daemon's state directory.
@NullMarked
package dev.skein.node.directory;

import org.jspecify.annotations.NullMarked;
