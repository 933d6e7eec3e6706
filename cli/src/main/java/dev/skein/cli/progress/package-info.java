/// Follows the leader's work in a terminal: `Poller` waits, and `LiveLines` redraws.
@NullMarked
package dev.skein.cli.progress;

import org.jspecify.annotations.NullMarked;
