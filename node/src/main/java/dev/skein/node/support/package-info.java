/// `skein doctor` and `skein support-bundle`: each node checks itself, and a manager asks all.
@NullMarked
package dev.skein.node.support;

import org.jspecify.annotations.NullMarked;
