/// Gives each service the tasks that it asks for, and no more.
@NullMarked
package dev.skein.manager.service.reconcile;

import org.jspecify.annotations.NullMarked;
