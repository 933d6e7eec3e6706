/// `skein cp` and `skein vm export`.
@NullMarked
package dev.skein.cli.command.copy;

import org.jspecify.annotations.NullMarked;
