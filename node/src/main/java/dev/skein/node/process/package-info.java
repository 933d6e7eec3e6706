/// The daemon's process: its options, clocks and file descriptors, and how it stops after an error.
@NullMarked
package dev.skein.node.process;

import org.jspecify.annotations.NullMarked;
