/// The leader's questions to nodes about their volumes.
@NullMarked
package dev.skein.manager.volume.session;

import org.jspecify.annotations.NullMarked;
