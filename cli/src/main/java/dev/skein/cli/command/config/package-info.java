/// `skein config` and `skein secret`.
@NullMarked
package dev.skein.cli.command.config;

import org.jspecify.annotations.NullMarked;
