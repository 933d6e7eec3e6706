/// Carries the questions of `skein doctor` and `skein support-bundle` to other nodes.
@NullMarked
package dev.skein.manager.query.support;

import org.jspecify.annotations.NullMarked;
