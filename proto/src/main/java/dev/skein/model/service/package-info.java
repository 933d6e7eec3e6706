/// A service's mode and runtime, the defaults of specs, and the rules of convergence.
@NullMarked
package dev.skein.model.service;

import org.jspecify.annotations.NullMarked;
