/// The API's tokens, its callers' rights and the audit log.
@NullMarked
package dev.skein.model.access;

import org.jspecify.annotations.NullMarked;
