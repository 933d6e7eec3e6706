/// Operations on users and tokens.
@NullMarked
package dev.skein.api.route.user;

import org.jspecify.annotations.NullMarked;
