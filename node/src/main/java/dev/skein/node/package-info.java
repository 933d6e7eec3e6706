/// The daemon, which starts the manager, the worker and the API, and follows the node's life.
///
/// - **Joining.** `swarm join` checks the root certificate against the digest in the token, and
///   then sends the token's secret and a certificate request. A node's id is derived from its key,
///   so a repeated join does not create a second node.
/// - **Roles.** A node renews its certificate when its role changes. `SwarmMember` starts the
///   manager once the certificate has the manager role, and stops it when the managers confirm a
///   demotion. The leader removes a demoted manager from the Raft group, unless the group would
///   lose its quorum.
/// - **Expired certificates.** An expired certificate is accepted only for its own renewal.
///   Managers renew their own certificates with the root key in their state (`SelfIssuer`), so a
///   cluster that was off for years recovers by itself.
/// - **Restarts.** Tasks and the HTTP proxy keep running without the daemon, and the next daemon
///   adopts them. A damaged file of a task affects only that task. Damaged node state stops the
///   daemon with `RecoveryAdvice`.
/// - **Outside a swarm.** `StandaloneWorker` serves images and one-off containers from their first
///   use, and a member's worker takes them over as after a restart. The daemon's id names its
///   containerd namespace, its cgroups and its network namespaces. That id is the node's id, unless
///   the file `daemon-id` keeps an earlier one.
@NullMarked
package dev.skein.node;

import org.jspecify.annotations.NullMarked;
