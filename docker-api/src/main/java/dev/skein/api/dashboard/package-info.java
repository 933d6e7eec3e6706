/// The daemon's side of the dashboard. A tab has one WebSocket (`DashboardSocket`). Each message
/// calls an operation, and passes the same `AccessGate` as a request over HTTP. The page has no
/// operations of its own, and decides nothing about rights.
///
/// `SharedWatches` repeats a watched call when the replica's index has changed, once for all tabs
/// with the same path and rights, and sends each tab what differs. It polls the index, so commits
/// do no work for tabs. `WatchThrottle` limits its share of the time.
@NullMarked
package dev.skein.api.dashboard;

import org.jspecify.annotations.NullMarked;
