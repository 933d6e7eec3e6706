/// Explains to users why services and jobs are not as specified.
@NullMarked
package dev.skein.manager.query.explain;

import org.jspecify.annotations.NullMarked;
