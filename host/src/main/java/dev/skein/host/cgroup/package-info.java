/// Groups, limits, measures and kills a task's processes with cgroup v1, v2, or neither.
@NullMarked
package dev.skein.host.cgroup;

import org.jspecify.annotations.NullMarked;
