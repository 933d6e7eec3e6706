/// Decides whether and where running virtual machines can migrate.
@NullMarked
package dev.skein.manager.vm.plan;

import org.jspecify.annotations.NullMarked;
