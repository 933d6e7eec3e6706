/// Reads the rules of other programs' firewalls, and says what they do with a packet. Pure.
@NullMarked
package dev.skein.host.net.filter;

import org.jspecify.annotations.NullMarked;
