/// Replaces files in one step, and reads the text files that people write.
@NullMarked
package dev.skein.common.file;

import org.jspecify.annotations.NullMarked;
