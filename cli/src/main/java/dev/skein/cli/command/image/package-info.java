/// `skein image`, `login` and `logout`.
@NullMarked
package dev.skein.cli.command.image;

import org.jspecify.annotations.NullMarked;
