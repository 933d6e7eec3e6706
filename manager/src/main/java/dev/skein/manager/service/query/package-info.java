/// Explains to users why services and jobs are not as specified.
@NullMarked
package dev.skein.manager.service.query;

import org.jspecify.annotations.NullMarked;
