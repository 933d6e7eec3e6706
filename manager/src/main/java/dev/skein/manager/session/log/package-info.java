/// Service logs: from the nodes, through the leader, to the client.
@NullMarked
package dev.skein.manager.session.log;

import org.jspecify.annotations.NullMarked;
