/// The text of routes, their rules and their defaults.
@NullMarked
package dev.skein.model.route;

import org.jspecify.annotations.NullMarked;
