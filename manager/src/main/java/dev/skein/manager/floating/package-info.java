/// The floating address: one address for routes and published ports, which moves to a living node.
///
/// 1. `FloatingRules` admits the setting, and `FloatingFeed` tells every node the address.
/// 2. Each node says in its description whether it can hold the address.
/// 3. `FloatingPlanner` chooses the holder, and the feed tells that node to take the address.
/// 4. Once the holder has the address, `FloatingJobPlanner` runs the user's job there.
@NullMarked
package dev.skein.manager.floating;

import org.jspecify.annotations.NullMarked;
