/// Files and directory trees, also those that a task may change while the daemon works on them.
@NullMarked
package dev.skein.host.file;

import org.jspecify.annotations.NullMarked;
