/// What the host's other programs use. [HostSurvey] finds their ports and networks, and the ports
/// that settings reserve for them. [PortReservations] adds those that they had when the node wanted
/// them. The node's mesh and its tasks keep off the reserved ports, and its description tells the
/// managers the rest.
@NullMarked
package dev.skein.worker.neighbour;

import org.jspecify.annotations.NullMarked;
