/// The endpoint of the list of problems.
@NullMarked
package dev.skein.api.endpoint.problem;

import org.jspecify.annotations.NullMarked;
