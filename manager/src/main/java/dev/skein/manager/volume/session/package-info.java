/// Sends nodes the orders and queries about their volumes, and takes their reports.
@NullMarked
package dev.skein.manager.volume.session;

import org.jspecify.annotations.NullMarked;
