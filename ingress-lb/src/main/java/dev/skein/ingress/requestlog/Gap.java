package dev.skein.ingress.requestlog;

/// Requests that could not be logged, with the times of the first and the last.
record Gap(long sinceMicros, long untilMicros, long dropped) {
  Gap plus(Gap other) {
    return new Gap(
        Math.min(sinceMicros, other.sinceMicros),
        Math.max(untilMicros, other.untilMicros),
        dropped + other.dropped);
  }
}
