/// Clusters of real daemons, each a process started by the `skein` script, and the tools with which
/// tests drive them.
@NullMarked
package dev.skein.testcluster;

import org.jspecify.annotations.NullMarked;
