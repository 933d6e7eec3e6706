/// The daemon's side of the dashboard: its files, its sessions, and the WebSocket that carries its
/// calls to the API's operations.
@NullMarked
package dev.skein.api.dashboard;

import org.jspecify.annotations.NullMarked;
