/// A Compose project after reading: its values, their places in the files, and its problems.
@NullMarked
package dev.skein.cli.compose.model;

import org.jspecify.annotations.NullMarked;
