/// The endpoints of users, tokens and the audit log.
@NullMarked
package dev.skein.api.endpoint.access;

import org.jspecify.annotations.NullMarked;
