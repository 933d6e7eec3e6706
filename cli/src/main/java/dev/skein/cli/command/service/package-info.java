/// `skein service`, and `skein logs`.
@NullMarked
package dev.skein.cli.command.service;

import org.jspecify.annotations.NullMarked;
