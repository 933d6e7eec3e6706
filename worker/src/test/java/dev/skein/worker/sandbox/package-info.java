/// A containerd, a registry and an image that belong to one directory. Tests and benchmarks run
/// containers on them, and never touch the machine's own.
@NullMarked
package dev.skein.worker.sandbox;

import org.jspecify.annotations.NullMarked;
