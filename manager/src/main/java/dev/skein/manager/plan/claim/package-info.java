/// Records which node holds the volumes of each replica.
@NullMarked
package dev.skein.manager.plan.claim;

import org.jspecify.annotations.NullMarked;
