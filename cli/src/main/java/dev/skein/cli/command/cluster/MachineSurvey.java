package dev.skein.cli.command.cluster;

import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.FailureMessages;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.StringJoiner;
import java.util.concurrent.ConcurrentHashMap;

/// The machines of a command with their facts, in the user's order. Nothing here changes a machine.
record MachineSurvey(Map<Machine, MachineFacts> facts, MachineProgress progress) {

  /// Logs in to one machine after another, since ssh and sudo may ask, then looks at all at once.
  ///
  /// @param chosen the addresses that the user has chosen for some of the machines
  static MachineSurvey take(
      CommandContext context, List<Machine> machines, Map<Machine, String> chosen)
      throws IOException {
    var previous = machines.getFirst();
    for (var machine : machines) {
      try {
        machine.logIn(context, previous);
      } catch (IOException e) {
        throw new FailureException(machine.name() + ": " + FailureMessages.message(e));
      }
      previous = machine;
    }
    var progress = new MachineProgress(context, machines, "checking");
    var found = new ConcurrentHashMap<Machine, MachineFacts>();
    progress.inParallel(
        machines,
        Machine::name,
        machine -> found.put(machine, machine.facts(context, chosen.getOrDefault(machine, ""))));
    var ordered = new LinkedHashMap<Machine, MachineFacts>();
    machines.forEach(machine -> ordered.put(machine, found.get(machine)));
    return new MachineSurvey(ordered, progress);
  }

  /// Checks the machines and the ports between them, and chooses addresses and roles.
  ///
  /// @param managers some managers of the cluster, from which to try the new machines' ports
  NodePlanner.Plan plan(ClusterFacts cluster, List<Machine> managers, int managersMax)
      throws IOException {
    var problems = new ArrayList<String>();
    var earlier = new ArrayList<MachineFacts>();
    for (var each : facts.values()) {
      var problem = each.problem(earlier, cluster);
      if (!problem.isEmpty()) {
        problems.add(each.name() + ": " + problem);
      }
      earlier.add(each);
    }
    requireNone(problems);
    var newcomers = new LinkedHashMap<>(facts);
    newcomers.values().removeIf(each -> cluster.node(each.text("node")).isPresent());
    var answers = probe(newcomers, managers, cluster);
    var plan = new NodePlanner(List.copyOf(newcomers.values()), cluster, answers).plan(managersMax);
    requireNone(plan.problems());
    return plan;
  }

  private static void requireNone(List<String> problems) throws FailureException {
    if (!problems.isEmpty()) {
      throw new FailureException(String.join("\n", problems) + "\nNothing was changed.");
    }
  }

  /// Lets the new machines listen, and lets them and the managers try all ports at once.
  private Map<String, Set<String>> probe(
      Map<Machine, MachineFacts> newcomers, List<Machine> managers, ClusterFacts cluster)
      throws IOException {
    var targets = new StringJoiner(" ");
    cluster.managerAddresses().forEach(manager -> targets.add(NodePlanner.target(manager)));
    var runs = new HashMap<String, ScriptRun>();
    var program = ScriptRun.encoded("probe.pl");
    try {
      for (var each : newcomers.entrySet()) {
        var machine = each.getValue();
        for (var address : machine.candidates()) {
          targets.add(NodePlanner.target(machine, address, "tcp", cluster));
          targets.add(NodePlanner.target(machine, address, "udp", cluster));
        }
        progress.show(machine.name(), "testing the ports between the nodes");
        String[] words = {"probe", program, machine.text("boot"), NodePlanner.port("udp", cluster)};
        runs.put(machine.name(), each.getKey().start(Machine.BRIEF, words));
      }
      for (var manager : managers) {
        runs.put(manager.name(), manager.start(Machine.BRIEF, "probe", program));
      }
      progress.inParallel(
          runs.entrySet(),
          Map.Entry::getKey,
          run -> run.getValue().readUntil("listening", ScriptRun.Listener.NONE));
      var answers = new ConcurrentHashMap<String, Set<String>>();
      progress.inParallel(
          runs.entrySet(),
          Map.Entry::getKey,
          run -> {
            var answered = answers.computeIfAbsent(run.getKey(), _ -> new HashSet<>());
            run.getValue().send(targets.toString());
            run.getValue().readUntil("probed", (_, target) -> answered.add(target));
          });
      return answers;
    } finally {
      runs.values().forEach(ScriptRun::close);
    }
  }
}
