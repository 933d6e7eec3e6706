/// Brings the state of an earlier release to this program's feature level, so that no other code
/// needs to know how that release stored things. `Migration` computes the changes, and
/// `MigrationRoutine` commits them on the leader.
///
/// The changes go through the Raft log. Managers hold snapshots of different indexes, so a
/// migration while decoding would be undone by the older entries that they replay afterwards.
@NullMarked
package dev.skein.manager.migration;

import org.jspecify.annotations.NullMarked;
