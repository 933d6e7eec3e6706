/// `skein task`, `exec`, `stats` and `top`, and the listing of tasks.
@NullMarked
package dev.skein.cli.command.task;

import org.jspecify.annotations.NullMarked;
