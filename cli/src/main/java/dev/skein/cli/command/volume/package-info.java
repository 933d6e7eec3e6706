/// `skein volume`.
@NullMarked
package dev.skein.cli.command.volume;

import org.jspecify.annotations.NullMarked;
