/// What a replica owns, and what Skein may therefore do with it.
@NullMarked
package dev.skein.model.replica;

import org.jspecify.annotations.NullMarked;
