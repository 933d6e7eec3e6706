/// The choice of a replica for a client.
@NullMarked
package dev.skein.ingress.balance;

import org.jspecify.annotations.NullMarked;
