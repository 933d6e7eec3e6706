/// Serves the node's images to its API, and removes unused images when the disk fills up.
@NullMarked
package dev.skein.worker.image.service;

import org.jspecify.annotations.NullMarked;
