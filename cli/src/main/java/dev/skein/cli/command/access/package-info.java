/// `skein user` and `skein token`.
@NullMarked
package dev.skein.cli.command.access;

import org.jspecify.annotations.NullMarked;
