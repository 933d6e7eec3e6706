/// Plans a consolidation, which says which nodes can be emptied and why the others stay.
@NullMarked
package dev.skein.manager.capacity.pack;

import org.jspecify.annotations.NullMarked;
