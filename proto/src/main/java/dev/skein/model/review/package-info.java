/// How a request tells the leader which losses its user accepts.
@NullMarked
package dev.skein.model.review;

import org.jspecify.annotations.NullMarked;
