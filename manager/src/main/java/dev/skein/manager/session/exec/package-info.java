/// Carries commands that users run in tasks between managers and nodes.
@NullMarked
package dev.skein.manager.session.exec;

import org.jspecify.annotations.NullMarked;
