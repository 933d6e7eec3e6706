/// Checks every change that a user asks for, and turns it into a change set.
@NullMarked
package dev.skein.manager.service.admission;

import org.jspecify.annotations.NullMarked;
