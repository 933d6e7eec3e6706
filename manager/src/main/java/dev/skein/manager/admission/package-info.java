/// Checks every change that a user asks for, and turns it into a change set.
@NullMarked
package dev.skein.manager.admission;

import org.jspecify.annotations.NullMarked;
