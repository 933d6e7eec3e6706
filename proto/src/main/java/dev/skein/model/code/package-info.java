/// The sentences that older releases stored in place of a code.
@NullMarked
package dev.skein.model.code;

import org.jspecify.annotations.NullMarked;
