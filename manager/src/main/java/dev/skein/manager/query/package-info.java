/// Answers questions about the state: objects, listings, events and metrics.
@NullMarked
package dev.skein.manager.query;

import org.jspecify.annotations.NullMarked;
