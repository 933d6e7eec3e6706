/// Resource usage in the cluster, as reported to this leader.
@NullMarked
package dev.skein.manager.capacity.stats;

import org.jspecify.annotations.NullMarked;
