/// The services that endpoints call: the leader's control API, and this node.
@NullMarked
package dev.skein.api.backend;

import org.jspecify.annotations.NullMarked;
