package dev.skein.cli.command.cluster;

import dev.skein.cli.client.SshChannel;
import dev.skein.cli.command.cluster.ScriptRun.Listener;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.FailureException;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.jspecify.annotations.Nullable;

/// Installs the package on machines, and starts their daemons. It founds and joins nothing.
public final class PackageSetup {
  private static final Duration INSTALL_LIMIT = Duration.ofMinutes(60);
  private static final int COPY_BYTES = 1 << 20;

  private final CommandContext context;
  private final Map<Machine, MachineFacts> facts;
  private final MachineProgress progress;
  private final Queue<String> warnings = new ConcurrentLinkedQueue<>();

  PackageSetup(CommandContext context, MachineSurvey survey) {
    this.context = context;
    facts = survey.facts();
    progress = survey.progress();
  }

  /// What the machines have warned of during the installation.
  List<String> warnings() {
    return List.copyOf(warnings);
  }

  /// As [#install(CommandContext, String, String)], with the client's own package.
  public static void install(CommandContext context, String destination) throws IOException {
    install(context, destination, null);
  }

  /// Prepares a machine, so that a later `cluster create` downloads nothing. The checks are those
  /// of that command, but Docker's Swarm may still hold its ports. A node keeps its program.
  ///
  /// @param destination `[ssh://][USER@]HOST[:PORT]`
  /// @param packagePath as `--package`; null for the client's own package
  /// @throws FailureException before any change, if the machine can't become a node
  public static void install(
      CommandContext context, String destination, @Nullable String packagePath) throws IOException {
    var machine = Machine.parse(destination);
    try (var packages = new Packages(packagePath)) {
      var survey = MachineSurvey.take(context, List.of(machine), Map.of());
      var known = Objects.requireNonNull(survey.facts().get(machine));
      var setup = new PackageSetup(context, survey);
      if (known.isNode()) {
        setup.install(packages, "", Set.of(), List.of());
      } else if (known.ownProblem().isEmpty()) {
        setup.install(packages, packages.version(), Set.of(machine), List.of());
      } else {
        throw new FailureException(
            machine.name() + ": " + known.ownProblem() + "\nNothing was changed.");
      }
    }
  }

  /// Installs on all machines at once.
  ///
  /// @param newcomers get the version; the others are nodes already, and keep theirs
  /// @param nodes machines of the cluster that may have the package
  void install(Packages packages, String version, Set<Machine> newcomers, List<Machine> nodes)
      throws IOException {
    var debs = new HashMap<String, Packages.Deb>();
    for (var each : facts.entrySet()) {
      var architecture = each.getValue().text("architecture");
      if (newcomers.contains(each.getKey()) && !debs.containsKey(architecture)) {
        debs.put(architecture, packages.find(version, architecture, nodes, progress));
      }
    }
    progress.inParallel(
        facts.entrySet(),
        each -> each.getKey().name(),
        each ->
            installOn(
                each.getKey(),
                each.getValue(),
                newcomers.contains(each.getKey()) ? version : "",
                debs));
  }

  private void installOn(
      Machine machine, MachineFacts known, String version, Map<String, Packages.Deb> debs)
      throws IOException {
    var user = known.text("user");
    if (!user.equals("root")) {
      SshChannel.forgetLogin(machine.address());
    }
    try (var run = machine.start(INSTALL_LIMIT, "install", version, user)) {
      var steps =
          Listener.of("step", step -> progress.show(machine.name(), step))
              .and(Listener.of("warning", text -> warnings.add(machine.name() + ": " + text)));
      if (run.readUntil("wants", steps).containsValue("package")) {
        copy(Objects.requireNonNull(debs.get(known.text("architecture"))), machine, run);
      }
      run.finish(steps);
    }
  }

  private void copy(Packages.Deb deb, Machine machine, ScriptRun run) throws IOException {
    run.send(deb.digest());
    var size = Files.size(deb.file());
    var grain = context.terminal() ? 1 : 50;
    try (var in = Files.newInputStream(deb.file())) {
      for (long sent = 0; sent < size && run.send(in.readNBytes(COPY_BYTES)); sent += COPY_BYTES) {
        progress.show(
            machine.name(), "copying the package: " + 100 * sent / size / grain * grain + "%");
      }
    }
  }
}
