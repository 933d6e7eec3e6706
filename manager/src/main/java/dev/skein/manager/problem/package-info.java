/// The one list of problems. Each feature has a pure finder in its package `query`, and
/// `ProblemFinder` lists the finders. `ProblemCauses` links each problem to the problem from which
/// it follows. The leader's `ProblemTracker` repeats the search, remembers when each problem began,
/// and stores the list for the next leader. Commands, views, metrics and notifications read the
/// tracker.
@NullMarked
package dev.skein.manager.problem;

import org.jspecify.annotations.NullMarked;
