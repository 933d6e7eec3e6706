/// How the parts of a daemon report what they measure and what they were asked to do.
@NullMarked
package dev.skein.model.monitor;

import org.jspecify.annotations.NullMarked;
