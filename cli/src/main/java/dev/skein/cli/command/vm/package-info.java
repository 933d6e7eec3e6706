/// `skein task migrate`.
@NullMarked
package dev.skein.cli.command.vm;

import org.jspecify.annotations.NullMarked;
