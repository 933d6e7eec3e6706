/// Stacks: admits their revisions, says what they change, and carries their deployments out.
@NullMarked
package dev.skein.manager.stack;

import org.jspecify.annotations.NullMarked;
