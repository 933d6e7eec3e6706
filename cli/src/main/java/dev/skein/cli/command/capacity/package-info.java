/// `skein capacity`, `skein usage` and `skein swarm consolidate --by usage`.
@NullMarked
package dev.skein.cli.command.capacity;

import org.jspecify.annotations.NullMarked;
