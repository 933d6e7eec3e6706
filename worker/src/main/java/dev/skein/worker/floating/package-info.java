/// The node's part in the floating address. `NodeFloatingAddress` follows the leader's order, and
/// `ArpClaim` makes sure that no other machine on the LAN has the address.
@NullMarked
package dev.skein.worker.floating;

import org.jspecify.annotations.NullMarked;
