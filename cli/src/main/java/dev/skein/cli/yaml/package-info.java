/// The reader of YAML files, for the daemon's configuration and for experiments.
@NullMarked
package dev.skein.cli.yaml;

import org.jspecify.annotations.NullMarked;
