/// A node's images. `ImageStore` pulls an image once for all tasks that wait for it, and unpacks it
/// in containerd. The blobs come from an `ImageSource`, which is a `registry` or the other nodes
/// (`worker.transfer`). `service` lists and removes images for the node's API.
@NullMarked
package dev.skein.worker.image;

import org.jspecify.annotations.NullMarked;
