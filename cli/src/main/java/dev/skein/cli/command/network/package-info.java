/// `skein network`.
@NullMarked
package dev.skein.cli.command.network;

import org.jspecify.annotations.NullMarked;
