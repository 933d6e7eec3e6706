/// How the daemon's JVM uses the machine's memory and threads.
@NullMarked
package dev.skein.host.jvm;

import org.jspecify.annotations.NullMarked;
