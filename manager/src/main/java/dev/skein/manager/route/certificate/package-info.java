/// The leader keeps a certificate for each host and each secret that routes name.
@NullMarked
package dev.skein.manager.route.certificate;

import org.jspecify.annotations.NullMarked;
