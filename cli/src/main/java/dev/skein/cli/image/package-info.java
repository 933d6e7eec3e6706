/// Makes images on the client, and pushes them to the cluster.
@NullMarked
package dev.skein.cli.image;

import org.jspecify.annotations.NullMarked;
