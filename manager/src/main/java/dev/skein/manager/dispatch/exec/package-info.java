/// Carries commands that users run in tasks between managers and nodes.
@NullMarked
package dev.skein.manager.dispatch.exec;

import org.jspecify.annotations.NullMarked;
