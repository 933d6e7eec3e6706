/// The values of Docker's filters.
@NullMarked
package dev.skein.model.filter;

import org.jspecify.annotations.NullMarked;
