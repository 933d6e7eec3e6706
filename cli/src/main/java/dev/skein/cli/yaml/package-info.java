/// Reads YAML, for Compose files, the daemon's configuration and experiments.
@NullMarked
package dev.skein.cli.yaml;

import org.jspecify.annotations.NullMarked;
