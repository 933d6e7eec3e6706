/// The secrets and configs of tasks, which stay in memory.
@NullMarked
package dev.skein.worker.secret;

import org.jspecify.annotations.NullMarked;
