/// Serves the admins' requests about channels and mutes.
@NullMarked
package dev.skein.manager.alert.control;

import org.jspecify.annotations.NullMarked;
