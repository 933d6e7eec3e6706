/// The tree of all commands, and the program that finds and runs one. Each noun has a package
/// below.
@NullMarked
package dev.skein.cli.command;

import org.jspecify.annotations.NullMarked;
