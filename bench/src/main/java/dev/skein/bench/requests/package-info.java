/// Times `skein route logs`.
@NullMarked
package dev.skein.bench.requests;

import org.jspecify.annotations.NullMarked;
