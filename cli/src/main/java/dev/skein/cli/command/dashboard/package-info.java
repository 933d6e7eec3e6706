/// `skein dashboard`.
@NullMarked
package dev.skein.cli.command.dashboard;

import org.jspecify.annotations.NullMarked;
