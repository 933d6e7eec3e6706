/// What all commands are made of: flags and their parser, help, the context, and failures.
@NullMarked
package dev.skein.cli.framework;

import org.jspecify.annotations.NullMarked;
