/// Routes, which lead HTTP requests to a service by host name.
///
/// 1. A route is part of a service's spec (`admission`), and one of the state's `UniqueClaims`.
///    `RoutePorts` gives the tasks a port of their node for each target port. Routes reach the
///    nodes in the mesh's table, so they drain as published ports do.
/// 2. `CertificateReconciler` keeps one `Certificate` for each host or secret that routes name, and
///    issues the internal certificates.
/// 3. `AcmeReconciler` takes one step of an order for each commit, so any leader can take the next
///    step. An order is finalized only with the key that was committed with its URL, and a
///    challenge is triggered only after the nodes have confirmed it.
/// 4. `RoutingFeed` sends keys, challenges and password files to the nodes that serve routes.
///    Additions go before the mesh's table, and removals after it.
@NullMarked
package dev.skein.manager.route;

import org.jspecify.annotations.NullMarked;
