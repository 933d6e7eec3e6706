/// The codes beside messages, and the sentences that older releases have in their place.
@NullMarked
package dev.skein.model.code;

import org.jspecify.annotations.NullMarked;
