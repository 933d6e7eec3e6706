/// `skein stack …`
@NullMarked
package dev.skein.cli.command.stack;

import org.jspecify.annotations.NullMarked;
