/// The exceptions that an upgrade records so that existing services keep working: how the migration
/// finds them, the problem that lists them, and `skein swarm exceptions`, which confirms or closes
/// them.
@NullMarked
package dev.skein.manager.exception;

import org.jspecify.annotations.NullMarked;
