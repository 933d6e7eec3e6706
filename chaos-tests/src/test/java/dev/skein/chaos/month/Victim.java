package dev.skein.chaos.month;

import dev.skein.chaos.month.MonthPlan.Event;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/// The node that an event hits, with the options of its fault: a pure function of the placement.
///
/// @param node empty if the event hits none
public record Victim(String node, Map<String, String> options) {
  static final Victim NONE = new Victim("", Map.of());

  /// The seconds by which the victim of a power cut boots after the others.
  private static final String LATE_SECONDS = "40";

  public static Victim of(Event event, Placement now, String leader) {
    return switch (event.kind()) {
      case DEPLOY, ROLLBACK, EDIT, SCALE, CHECKPOINT -> NONE;
      case ADD_NODE -> new Victim(MonthCluster.SPARE, Map.of());
      case TASK_CRASH -> {
        var replica = event.choose(now.replicas(service(event.subject())));
        yield new Victim(replica.node(), Map.of("task", replica.task()));
      }
      case PAIR_CUT -> {
        var node = event.choose(plain(now.nodes(Check.WEB), now, leader));
        var others = now.ready().stream().filter(other -> !other.equals(node)).toList();
        yield new Victim(node, Map.of("peers", event.choose(plain(others, now, leader))));
      }
      case PACKET_LOSS ->
          new Victim(event.choose(plain(now.nodes(Check.WEB), now, leader)), Map.of());
      case POWER_CUT -> new Victim(now.owner(), Map.of("late", LATE_SECONDS));
      default -> new Victim(node(event, now, leader), Map.of());
    };
  }

  /// The service that a subject names.
  public static Check service(Subject subject) {
    return Check.labelled(subject.label());
  }

  private static String node(Event event, Placement now, String leader) {
    return switch (event.subject()) {
      case WEB, SLOW, DATABASE -> event.choose(now.nodes(service(event.subject())));
      case STANDBY -> now.standby().orElseGet(() -> event.choose(now.ready()));
      case LEADER -> leader;
      case CLUSTER -> event.choose(now.ready());
    };
  }

  /// Prefers nodes without a single replica, which no other replica could stand in for, and then
  /// nodes that don't lead.
  private static List<String> plain(List<String> nodes, Placement now, String leader) {
    Predicate<String> hasSingle =
        node -> now.nodes(Check.SLOW).contains(node) || now.owner().equals(node);
    return prefer(prefer(nodes, hasSingle.negate()), node -> !node.equals(leader));
  }

  private static List<String> prefer(List<String> nodes, Predicate<String> test) {
    var preferred = nodes.stream().filter(test).toList();
    return preferred.isEmpty() ? nodes : preferred;
  }
}
