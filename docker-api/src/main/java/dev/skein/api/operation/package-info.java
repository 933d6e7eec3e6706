/// How an operation is declared, and what follows from that: access, audit and OpenAPI.
@NullMarked
package dev.skein.api.operation;

import org.jspecify.annotations.NullMarked;
