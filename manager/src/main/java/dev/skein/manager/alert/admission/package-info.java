/// The rules for channels and mutes.
@NullMarked
package dev.skein.manager.alert.admission;

import org.jspecify.annotations.NullMarked;
