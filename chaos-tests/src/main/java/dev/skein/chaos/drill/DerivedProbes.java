package dev.skein.chaos.drill;

import dev.skein.chaos.experiment.Targets.Place;
import dev.skein.chaos.lab.ChaosCluster;
import dev.skein.chaos.probe.AppProbe;
import dev.skein.chaos.probe.CommandProbe;
import dev.skein.chaos.probe.ProbeClient;
import dev.skein.proto.v1.RouteList;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.stream.Collectors;

/// The probes of a stack without a file.
///
/// @param warnings what the probes can't see, in whole sentences
public record DerivedProbes(List<AppProbe> probes, List<String> warnings) {

  /// As in an experiment.
  private static final int PROBES_MAX = 20;

  /// Derives the probes of the services that run.
  public static DerivedProbes of(ChaosCluster cluster, DrilledStack stack) throws IOException {
    var routes =
        cluster.ask(client -> client.get("/skein/v1/routes", RouteList.getDefaultInstance()));
    var running = stack.running(cluster).stream().map(Place::service).collect(Collectors.toSet());
    var trial = new ProbeTrial(cluster, new ProbeClient(cluster), new ArrayList<>());
    var probes = new ArrayList<AppProbe>();
    for (var service : stack.services()) {
      var name = service.getSpec().getName();
      if (!running.contains(name)) {
        trial.warnings().add("%s has no running task, and is left out.".formatted(name));
      } else if (probes.size() >= PROBES_MAX) {
        trial
            .warnings()
            .add("No probe watches %s, because there are %d already.".formatted(name, PROBES_MAX));
      } else {
        var candidates = ProbeCandidates.of(service, routes.getRoutesList());
        // Clients choose among the members' addresses, so one that fails shows no outage.
        var hasAlternatives =
            stack.peersOf(name).stream()
                .anyMatch(peer ->
                    !ProbeCandidates.of(peer, routes.getRoutesList()).entrances().isEmpty());
        probes.addAll(trial.of(name, hasAlternatives ? candidates.withoutEntrances() : candidates));
      }
    }
    return new DerivedProbes(
        grouped(stack, probes).stream().limit(PROBES_MAX).toList(), List.copyOf(trial.warnings()));
  }

  /// Joins the commands in the members of each workload group into one probe, because the loss of
  /// one member is no outage. Pure.
  static List<AppProbe> grouped(DrilledStack stack, List<AppProbe> probes) {
    var joined = new ArrayList<AppProbe>();
    var groups = new LinkedHashMap<String, List<CommandProbe>>();
    for (var probe : probes) {
      if (probe instanceof CommandProbe command && !stack.peersOf(command.service()).isEmpty()) {
        groups
            .computeIfAbsent(
                stack.spec(command.service()).getWorkloadGroup(), _ -> new ArrayList<>())
            .add(command);
      } else {
        joined.add(probe);
      }
    }
    groups.values().forEach(members -> joined.add(CommandProbe.anyOf(members)));
    return joined;
  }
}
