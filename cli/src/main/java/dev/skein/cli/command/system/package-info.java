/// `skein info`, `version`, `events`, `audit` and `system`.
@NullMarked
package dev.skein.cli.command.system;

import org.jspecify.annotations.NullMarked;
