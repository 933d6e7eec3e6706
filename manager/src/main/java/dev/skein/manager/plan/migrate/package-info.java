/// Decides whether and where running virtual machines can migrate.
@NullMarked
package dev.skein.manager.plan.migrate;

import org.jspecify.annotations.NullMarked;
