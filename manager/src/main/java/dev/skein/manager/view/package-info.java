/// Summaries of the cluster for people: what is well, what is not, and why. Except for
/// [dev.skein.manager.view.ViewsService], pure functions of a [dev.skein.manager.view.Survey].
@NullMarked
package dev.skein.manager.view;

import org.jspecify.annotations.NullMarked;
