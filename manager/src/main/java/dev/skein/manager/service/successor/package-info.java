/// How the task of a slot is replaced.
@NullMarked
package dev.skein.manager.service.successor;

import org.jspecify.annotations.NullMarked;
