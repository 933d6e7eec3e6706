/// Decides what a caller may read, and copies objects without their secrets.
@NullMarked
package dev.skein.manager.access.read;

import org.jspecify.annotations.NullMarked;
