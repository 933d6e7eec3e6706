/// `skein alert`: problems, channels and mutes.
@NullMarked
package dev.skein.cli.command.alert;

import org.jspecify.annotations.NullMarked;
