/// The whole story with real daemons: users' work with a cluster, and the faults that it meets.
@NullMarked
package dev.skein.system.story;

import org.jspecify.annotations.NullMarked;
