/// `skein context`: names for daemons.
@NullMarked
package dev.skein.cli.command.context;

import org.jspecify.annotations.NullMarked;
