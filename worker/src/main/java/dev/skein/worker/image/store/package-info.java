/// Pulls and unpacks images, and keeps their records in containerd.
@NullMarked
package dev.skein.worker.image.store;

import org.jspecify.annotations.NullMarked;
