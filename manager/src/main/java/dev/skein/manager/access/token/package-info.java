/// Creates and removes tokens, login links and sessions.
@NullMarked
package dev.skein.manager.access.token;

import org.jspecify.annotations.NullMarked;
