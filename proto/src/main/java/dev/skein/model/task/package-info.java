/// The order of task states, and the images, secrets and configs that a task needs.
@NullMarked
package dev.skein.model.task;

import org.jspecify.annotations.NullMarked;
