/// `skein user`, `skein token` and `skein audit`.
@NullMarked
package dev.skein.cli.command.access;

import org.jspecify.annotations.NullMarked;
