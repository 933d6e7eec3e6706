/// A node's containers as Docker's API has them: one-off containers, exec, attach and events.
@NullMarked
package dev.skein.worker.engine;

import org.jspecify.annotations.NullMarked;
