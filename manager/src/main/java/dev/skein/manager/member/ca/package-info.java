/// The cluster's certificate authority: root certificate, join tokens and node certificates.
@NullMarked
package dev.skein.manager.member.ca;

import org.jspecify.annotations.NullMarked;
