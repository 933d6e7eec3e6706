/// The control API on the leader: passes changes to admission, and questions to the queries.
@NullMarked
package dev.skein.manager.control;

import org.jspecify.annotations.NullMarked;
