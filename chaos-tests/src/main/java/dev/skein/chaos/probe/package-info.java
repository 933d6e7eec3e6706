/// Judges an application from outside. [Visitors] repeat each [AppProbe] at a fixed rate, an
/// [Outage] is what they missed in a period, and a [Ledger] counts acknowledged writes that were
/// lost. Experiments, drills and months share these classes.
@NullMarked
package dev.skein.chaos.probe;

import org.jspecify.annotations.NullMarked;
