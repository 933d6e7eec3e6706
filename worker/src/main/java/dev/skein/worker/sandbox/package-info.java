/// A containerd, a registry and an image that belong to one directory. Tests, chaos labs and
/// benchmarks run containers on them, and never touch the machine's own. The daemon uses none of
/// it.
@NullMarked
package dev.skein.worker.sandbox;

import org.jspecify.annotations.NullMarked;
