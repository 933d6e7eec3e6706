/// The dashboard's summaries. The leader counts, filters, sorts and pages, so the size of an answer
/// does not follow the size of the cluster. `DashboardService` makes a `ViewContext` for each call,
/// and the views are pure functions of that context. `DrainDryRun` runs the real planners on a copy
/// of the state. The API's package `dashboard` repeats the calls that tabs watch.
@NullMarked
package dev.skein.manager.dashboard;

import org.jspecify.annotations.NullMarked;
