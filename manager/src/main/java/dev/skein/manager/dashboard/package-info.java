/// Summaries of the cluster for people: what is well, what is not, and why. Except for
/// [dev.skein.manager.dashboard.ViewsService], pure functions of a
/// [dev.skein.manager.dashboard.ViewContext].
@NullMarked
package dev.skein.manager.dashboard;

import org.jspecify.annotations.NullMarked;
