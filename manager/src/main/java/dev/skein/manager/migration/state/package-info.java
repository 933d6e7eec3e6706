/// Pure queries on state that the last step of the migration has yet to change.
@NullMarked
package dev.skein.manager.migration.state;

import org.jspecify.annotations.NullMarked;
