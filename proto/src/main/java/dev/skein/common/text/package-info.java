/// Parses, checks and quotes the text that users write.
@NullMarked
package dev.skein.common.text;

import org.jspecify.annotations.NullMarked;
