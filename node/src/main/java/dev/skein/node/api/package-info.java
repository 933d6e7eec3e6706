/// A manager's API port for clients with a token, and its certificates.
@NullMarked
package dev.skein.node.api;

import org.jspecify.annotations.NullMarked;
