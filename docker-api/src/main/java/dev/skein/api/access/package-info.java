/// Checks the tokens, links and sessions that clients show, and tells when they end.
@NullMarked
package dev.skein.api.access;

import org.jspecify.annotations.NullMarked;
