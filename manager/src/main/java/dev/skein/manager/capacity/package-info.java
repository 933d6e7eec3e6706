/// Usage and capacity.
///
/// 1. `stats` holds what the nodes reported last, and `usage` records its history in rings of
///    files.
/// 2. `report` recommends reservations from that history.
/// 3. `pack` plans which nodes can be emptied, by usage or by reservations, with one search.
///    `admission` stores a plan as the cluster's rearrangement, and `rearrange` carries out its
///    moves.
@NullMarked
package dev.skein.manager.capacity;

import org.jspecify.annotations.NullMarked;
