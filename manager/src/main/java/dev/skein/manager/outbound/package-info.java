/// The leader's connections to servers outside the cluster: the receivers of alerts, certificate
/// authorities and providers of sign-on.
@NullMarked
package dev.skein.manager.outbound;

import org.jspecify.annotations.NullMarked;
