/// `skein cluster`.
@NullMarked
package dev.skein.cli.command.cluster;

import org.jspecify.annotations.NullMarked;
