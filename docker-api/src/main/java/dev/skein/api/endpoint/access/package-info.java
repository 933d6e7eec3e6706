/// Operations on users and tokens.
@NullMarked
package dev.skein.api.endpoint.access;

import org.jspecify.annotations.NullMarked;
