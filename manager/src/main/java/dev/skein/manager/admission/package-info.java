/// Checks every change that a user asks for, and turns it into a change set. The rules for nodes,
/// networks, configs and the cluster are here. Each feature has its rules in its own package
/// `admission`.
@NullMarked
package dev.skein.manager.admission;

import org.jspecify.annotations.NullMarked;
