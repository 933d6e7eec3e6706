/// The machine's processes: `/proc`, signals, exits, priorities, and programs that the daemon runs.
@NullMarked
package dev.skein.host.process;

import org.jspecify.annotations.NullMarked;
