/// `skein route`.
@NullMarked
package dev.skein.cli.command.route;

import org.jspecify.annotations.NullMarked;
