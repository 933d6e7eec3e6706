/// Pure queries about upgrades.
@NullMarked
package dev.skein.manager.upgrade.state;

import org.jspecify.annotations.NullMarked;
