/// Checks the tokens, links and sessions that clients show, and tells when they end.
@NullMarked
package dev.skein.api.login;

import org.jspecify.annotations.NullMarked;
