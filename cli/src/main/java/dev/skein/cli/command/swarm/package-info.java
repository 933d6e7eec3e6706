/// `skein swarm`.
@NullMarked
package dev.skein.cli.command.swarm;

import org.jspecify.annotations.NullMarked;
