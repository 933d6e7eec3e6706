/// Migrates running virtual machines. QEMU uses only Unix sockets, and the daemons carry its disk
/// mirrors and its memory (`MigrationSource`, `MigrationTarget`).
///
/// `volume.job.MigrationState` decides on each node whether the guest may continue or must be
/// killed. The source writes a hold to its disk before it sends the memory. Once the last state has
/// gone, only an order that shows the job as FAILED lifts that hold.
///
/// The namespace's translated flows travel with the guest (`GuestFlows`). Connections that the
/// source's node has translated or proxied pass through a `MigrationTunnel` until they end.
@NullMarked
package dev.skein.worker.vm.migrate;

import org.jspecify.annotations.NullMarked;
