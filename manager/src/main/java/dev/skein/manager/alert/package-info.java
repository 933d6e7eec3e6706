/// Notifications of problems.
@NullMarked
package dev.skein.manager.alert;

import org.jspecify.annotations.NullMarked;
