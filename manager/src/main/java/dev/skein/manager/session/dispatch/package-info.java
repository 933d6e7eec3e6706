/// The leader's side of the workers' sessions: node liveness, assignments, reported statuses and
/// the routing mesh's table.
///
/// [dev.skein.manager.session.dispatch.DispatcherCore] decides (purely, from events and a given
/// time) and [dev.skein.manager.session.DispatcherService] acts. Nothing here outlives a
/// leadership: a new leader rebuilds it from the replicated state and the agents' reports.
@NullMarked
package dev.skein.manager.session.dispatch;

import org.jspecify.annotations.NullMarked;
