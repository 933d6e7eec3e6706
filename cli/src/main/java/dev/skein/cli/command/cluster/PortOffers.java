package dev.skein.cli.command.cluster;

import dev.skein.cli.framework.CommandContext;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/// Offers to reserve the ports that other programs use on new machines.
///
/// @param reserved the ports to reserve, by the machines' names
/// @param warnings about the ports that stay unreserved, and about routes
record PortOffers(Map<String, List<String>> reserved, List<String> warnings) {
  private static final List<String> OF_ROUTES = List.of("80/tcp", "443/tcp");

  /// Asks a user at a terminal. A script reserves nothing, because it may be about to stop those
  /// programs and to publish their ports.
  static PortOffers make(
      CommandContext context, Collection<MachineFacts> machines, MachineProgress progress) {
    var console = context.terminal() ? System.console() : null;
    return decide(
        machines,
        question -> {
          if (console == null || !console.isTerminal()) {
            return false;
          }
          context.announce(question);
          progress.startBelow();
          var answer = "?";
          while (answer != null && !answer.strip().matches("(?i)y|yes|n|no|")) {
            answer = console.readLine("Reserve them for those programs? [Y/n] ");
          }
          return answer != null && !answer.strip().matches("(?i)n|no");
        });
  }

  /// @param accepts gets the text of an offer
  static PortOffers decide(Collection<MachineFacts> machines, Predicate<String> accepts) {
    var offers = new PortOffers(new HashMap<>(), new ArrayList<>());
    for (var machine : machines) {
      var ports = machine.usedPorts();
      var list = String.join(", ", ports);
      var found =
          "%s: other programs use %s. If a service publishes one of these, Skein takes it while its program restarts."
              .formatted(machine.name(), list);
      if (!ports.isEmpty() && machine.text("reserves").isEmpty()) {
        if (accepts.test(found)) {
          offers.reserved.put(machine.name(), ports);
        } else {
          offers.warnings.add(
              "%s To prevent that, add \"reserved-port: [%s]\" to /etc/skein/daemon.yaml there, and run: systemctl restart skein"
                  .formatted(found, list));
        }
      }
      var remedy =
          offers.reserved.containsKey(machine.name())
              ? " is reserved in /etc/skein/daemon.yaml, so this node can't serve routes there"
              : " is used by another program: stop it, or this node can't serve routes there";
      ports.stream()
          .filter(OF_ROUTES::contains)
          .forEach(port -> offers.warnings.add(machine.name() + ": " + port + remedy));
    }
    return offers;
  }
}
