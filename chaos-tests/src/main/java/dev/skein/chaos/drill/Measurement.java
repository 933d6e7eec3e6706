package dev.skein.chaos.drill;

import dev.skein.chaos.experiment.Targets.Place;
import dev.skein.chaos.probe.Outage;
import java.time.Duration;
import java.util.List;

/// What was observed from the beginning of a fault until the recovery.
///
/// @param hit the stack's tasks that the fault hit
/// @param outages one for each probe
/// @param lost number of acknowledged writes that were lost; -1 if they were not counted
/// @param stranded whether the stack was down until the drill brought the node back
/// @param unrecovered what the stack lacked in the end; empty if it recovered
/// @param undecided why the fault's end or the count of lost writes has failed; empty if neither
/// @param weakPoints those of the stack just before the fault
record Measurement(
    DrillPlan.Step step,
    String node,
    List<Place> hit,
    Duration length,
    List<Outage> outages,
    long lost,
    boolean stranded,
    String unrecovered,
    String undecided,
    List<String> told,
    List<String> listed,
    List<WeakPoint> weakPoints) {}
