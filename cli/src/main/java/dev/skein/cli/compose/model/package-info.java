/// A Compose project after reading: its values, their places in the files, and its problems. Also
/// the trees from which and into which a stack is exported.
@NullMarked
package dev.skein.cli.compose.model;

import org.jspecify.annotations.NullMarked;
