/// What a caller may see of the state, and copies of objects without their secrets.
@NullMarked
package dev.skein.manager.access.read;

import org.jspecify.annotations.NullMarked;
