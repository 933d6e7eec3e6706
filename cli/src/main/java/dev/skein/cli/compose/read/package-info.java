/// Finds, reads, merges and checks the files of a Compose project, and prints the result.
@NullMarked
package dev.skein.cli.compose.read;

import org.jspecify.annotations.NullMarked;
