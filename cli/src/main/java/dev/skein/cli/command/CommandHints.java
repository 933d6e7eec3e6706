package dev.skein.cli.command;

import java.util.List;
import org.jspecify.annotations.Nullable;

/// Names the right command for one that a user has guessed, or knows from Docker or Kubernetes.
final class CommandHints {
  private CommandHints() {}

  /// Returns the replacement for an unknown word, or null.
  ///
  /// @param path the words before it, beginning with `skein`
  static @Nullable String instead(List<String> path, String word) {
    return path.size() == 1 ? atTop(word) : inGroup(path.getLast(), word);
  }

  private static @Nullable String atTop(String word) {
    return switch (word) {
      case "ps" -> "'skein service ps SERVICE' or 'skein node ps'";
      case "run" -> "'skein service create', or a job: '--mode replicated-job'";
      case "inspect" -> "'skein service inspect', 'skein node inspect' or 'skein task inspect'";
      case "ls", "list" -> "'skein service ls' or 'skein node ls'";
      case "scale", "create", "update", "rollback", "rm" -> "'skein service " + word + "'";
      case "stop", "kill" -> "'skein service stop SERVICE' or 'skein service rm SERVICE'";
      case "init", "join", "leave", "upgrade" -> "'skein swarm " + word + "'";
      case "images" -> "'skein image ls'";
      case "pull" -> "'skein image pull'";
      case "rmi" -> "'skein image rm'";
      case "up", "down" ->
          "'skein dev " + word + "' for a local cluster, or 'skein stack " + word + "'";
      case "compose", "deploy", "build" -> "'skein stack deploy'";
      case "problem", "problems", "health", "status" -> "'skein alert ls'";
      case "backup", "restore" -> "'skein volume " + word + "' or 'skein swarm " + word + "'";
      case "cert", "certs", "certificate", "certificates" -> "'skein route ls'";
      case "drain", "cordon", "uncordon" -> inGroup("node", word);
      default -> null;
    };
  }

  private static @Nullable String inGroup(String group, String word) {
    return switch (group + " " + word) {
      case "node drain" -> "'skein node update --availability drain NODE'";
      case "node pause", "node cordon" -> "'skein node update --availability pause NODE'";
      case "node activate", "node undrain", "node uncordon" ->
          "'skein node update --availability active NODE'";
      case "node label" -> "'skein node update --label-add KEY=VALUE NODE'";
      case "node join", "node leave", "cluster init", "cluster join", "cluster upgrade" ->
          "'skein swarm " + word + "'";
      case "service restart" -> "'skein service update --force SERVICE'";
      case "service exec", "task exec", "task logs" -> "'skein " + word + "'";
      case "task ls" -> atTop("ps");
      case "route add", "route create" -> "'skein service update --route-add ROUTE SERVICE'";
      case "route rm" -> "'skein service update --route-rm ROUTE SERVICE'";
      default -> null;
    };
  }
}
