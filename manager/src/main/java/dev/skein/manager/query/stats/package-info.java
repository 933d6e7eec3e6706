/// Resource usage in the cluster, as reported to this leader.
@NullMarked
package dev.skein.manager.query.stats;

import org.jspecify.annotations.NullMarked;
