/// The history of what services and nodes use. The leader records it in files outside the
/// replicated state, and the managers copy from each other what they lack.
@NullMarked
package dev.skein.manager.capacity.usage;

import org.jspecify.annotations.NullMarked;
