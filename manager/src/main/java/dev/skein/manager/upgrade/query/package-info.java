/// Finds the problems of upgrades.
@NullMarked
package dev.skein.manager.upgrade.query;

import org.jspecify.annotations.NullMarked;
