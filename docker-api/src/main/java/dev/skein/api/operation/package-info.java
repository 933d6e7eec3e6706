/// What all operations share.
@NullMarked
package dev.skein.api.operation;

import org.jspecify.annotations.NullMarked;
