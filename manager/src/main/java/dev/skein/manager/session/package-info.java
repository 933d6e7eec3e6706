/// The leader's sessions with the nodes' agents.
@NullMarked
package dev.skein.manager.session;

import org.jspecify.annotations.NullMarked;
