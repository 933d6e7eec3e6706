/// Runs the parts of `config/parts.txt` and keeps their verdicts, for `./verify`.
@NullMarked
package dev.skein.tools.verify;

import org.jspecify.annotations.NullMarked;
