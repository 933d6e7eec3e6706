/// Tells a virtual machine its addresses by DHCP.
@NullMarked
package dev.skein.overlay.dhcp;

import org.jspecify.annotations.NullMarked;
