/// Times, durations and the pauses between retries.
@NullMarked
package dev.skein.common.time;

import org.jspecify.annotations.NullMarked;
