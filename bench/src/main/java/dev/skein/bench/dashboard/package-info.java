/// The web page and the usage history of a large cluster.
@NullMarked
package dev.skein.bench.dashboard;

import org.jspecify.annotations.NullMarked;
