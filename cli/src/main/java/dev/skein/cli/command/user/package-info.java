/// `skein user` and `skein token`.
@NullMarked
package dev.skein.cli.command.user;

import org.jspecify.annotations.NullMarked;
