/// Replaces tasks that ended, that lost their node, or that may not stay where they are.
@NullMarked
package dev.skein.manager.service.restart;

import org.jspecify.annotations.NullMarked;
