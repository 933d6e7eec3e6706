/// `skein node`.
@NullMarked
package dev.skein.cli.command.node;

import org.jspecify.annotations.NullMarked;
