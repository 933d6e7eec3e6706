/// Turns a running stack into a Compose file: the reverse of `convert`.
@NullMarked
package dev.skein.cli.compose.export;

import org.jspecify.annotations.NullMarked;
