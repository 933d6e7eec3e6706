/// `skein info`, `version`, `events` and `system`.
@NullMarked
package dev.skein.cli.command.system;

import org.jspecify.annotations.NullMarked;
