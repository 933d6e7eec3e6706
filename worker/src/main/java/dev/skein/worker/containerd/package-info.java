/// The client of containerd's API.
@NullMarked
package dev.skein.worker.containerd;

import org.jspecify.annotations.NullMarked;
