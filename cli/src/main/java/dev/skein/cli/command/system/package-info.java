/// `skein info`, `version`, `events` and `audit`.
@NullMarked
package dev.skein.cli.command.system;

import org.jspecify.annotations.NullMarked;
