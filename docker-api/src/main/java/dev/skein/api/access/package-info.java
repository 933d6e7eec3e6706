/// Checks the tokens, login links and sessions that clients show.
///
/// 1. `PrincipalResolver` fixes a request's `Principal`, which is a token's user or else what the
///    listener grants. The socket and client certificates grant admin, and other listeners grant
///    nothing.
/// 2. `Authenticator` checks a token once the manager's replica has reached the leader's index.
///    `StreamRevoker` closes a stream when its token or its rights end.
/// 3. `AccessGate` checks the role that the operation's `AccessLevel` needs. Operations on a single
///    node are for admins. The manager that takes the request also checks blobs and registries
///    (`ImageRights`), and the owner of an exec.
///
/// `PrincipalResolver` and `AccessGate` are in `api.operation`.
///
/// There is one exception: a manager without a leader admits an admin's tab by its own replica, or
/// by `LeaderlessLogins`. The tab reads only a summary of that replica, and changes nothing outside
/// a local cluster's lab (`LeaderlessSession`).
@NullMarked
package dev.skein.api.access;

import org.jspecify.annotations.NullMarked;
