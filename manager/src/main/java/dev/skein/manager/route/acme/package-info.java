/// Orders and renews the certificates of routes by ACME (RFC 8555), with the challenge HTTP-01.
@NullMarked
package dev.skein.manager.route.acme;

import org.jspecify.annotations.NullMarked;
