/// The endpoints of stacks.
@NullMarked
package dev.skein.api.endpoint.stack;

import org.jspecify.annotations.NullMarked;
