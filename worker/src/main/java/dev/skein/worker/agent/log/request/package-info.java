/// Searches the request log that the node's HTTP proxy writes. Start at `RequestSearch`.
///
/// The proxy is unprivileged and the daemon is root, so this package trusts neither the files nor
/// their content.
@NullMarked
package dev.skein.worker.agent.log.request;

import org.jspecify.annotations.NullMarked;
