package dev.skein.manager.view;

import static dev.skein.proto.v1.Condition.CONDITION_CHANGING;
import static dev.skein.proto.v1.Condition.CONDITION_DEGRADED;
import static dev.skein.proto.v1.Condition.CONDITION_FAILING;
import static dev.skein.proto.v1.Condition.CONDITION_HEALTHY;
import static dev.skein.proto.v1.Condition.CONDITION_IDLE;

import com.google.protobuf.Timestamp;
import dev.skein.manager.fact.NodeNames;
import dev.skein.manager.fact.Stacks;
import dev.skein.manager.sight.Redaction;
import dev.skein.model.Times;
import dev.skein.proto.v1.Condition;
import dev.skein.proto.v1.Event;
import dev.skein.proto.v1.EventRow;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// The latest events that matter to people, in words and the newest first.
///
/// @param events the oldest first
record Timeline(Survey survey, List<Event> events, List<Election> elections) {
  static final int ROWS_MAX = 20;

  /// A manager has become the leader.
  record Election(String raftId, Timestamp time) {}

  /// An attribute with a value that is worth a sentence.
  private record Rule(String attribute, String value, Condition condition, String text) {}

  private record Said(Condition condition, String text) {}

  private static final List<Rule> OF_NODES =
      List.of(
          new Rule("state.new", "down", CONDITION_FAILING, "went down"),
          new Rule("state.old", "down", CONDITION_HEALTHY, "came back"),
          new Rule("availability.new", "drain", CONDITION_CHANGING, "began to drain"),
          new Rule("availability.new", "pause", CONDITION_IDLE, "was paused"),
          new Rule("availability.new", "active", CONDITION_HEALTHY, "was activated"),
          new Rule("role.new", "manager", CONDITION_CHANGING, "was promoted to a manager"),
          new Rule("role.new", "worker", CONDITION_CHANGING, "was demoted to a worker"));

  private static final String UPDATE = "updatestate.new";
  private static final List<Rule> OF_SERVICES =
      List.of(
          new Rule(UPDATE, "updating", CONDITION_CHANGING, "began to update"),
          new Rule(UPDATE, "canary", CONDITION_CHANGING, "reached its canaries"),
          new Rule(UPDATE, "paused", CONDITION_DEGRADED, "paused its update"),
          new Rule(UPDATE, "completed", CONDITION_HEALTHY, "was updated"),
          new Rule(UPDATE, "rollback_started", CONDITION_DEGRADED, "began to roll back"),
          new Rule(UPDATE, "rollback_paused", CONDITION_FAILING, "paused its rollback"),
          new Rule(UPDATE, "rollback_completed", CONDITION_HEALTHY, "was rolled back"));

  List<EventRow> all() {
    return rows(_ -> true, _ -> true);
  }

  List<EventRow> ofService(Service service) {
    return rows(event -> concerns(event, "service.id", service.getId()), _ -> false);
  }

  List<EventRow> ofNode(Node node) {
    return rows(
        event -> concerns(event, "node.id", node.getId()),
        each -> each.getId().equals(node.getId()));
  }

  List<EventRow> ofStack(String name) {
    return rows(
        event -> get(event, event.getType().equals("stack") ? "name" : Stacks.LABEL).equals(name),
        _ -> false);
  }

  private static boolean concerns(Event event, String attribute, String id) {
    return (event.getType().equals("task") ? get(event, attribute) : event.getActorId()).equals(id);
  }

  private List<EventRow> rows(Predicate<Event> wanted, Predicate<Node> leaders) {
    var rows = new ArrayList<EventRow>();
    // A crash loop gets one row.
    var failures = new HashSet<List<String>>();
    for (var event : events.reversed()) {
      if (rows.size() == ROWS_MAX) {
        break;
      }
      var isTask = event.getType().equals("task");
      var isNotable = isTask ? isFailure(event) : say(event) != null;
      if (!isNotable
          || !wanted.test(event)
          || (isTask && !failures.add(List.of(get(event, "service.id"), get(event, "err"))))) {
        continue;
      }
      var shown = survey.sight.shown(event);
      var said = shown == null ? null : say(shown);
      if (said != null) {
        rows.add(
            row(
                event.getTime(),
                isTask ? "service" : event.getType(),
                get(event, isTask ? "service.name" : "name"),
                said));
      }
    }
    for (var election : elections) {
      survey.state.nodes().values().stream()
          .filter(
              node ->
                  node.getManagerStatus().getRaftId().equals(election.raftId) && leaders.test(node))
          .map(
              node ->
                  row(
                      election.time,
                      "node",
                      NodeNames.of(node),
                      new Said(CONDITION_CHANGING, "became the leader")))
          .forEach(rows::add);
    }
    rows.sort((a, b) -> Times.compare(b.getTime(), a.getTime()));
    return rows.subList(0, Math.min(rows.size(), ROWS_MAX));
  }

  private static EventRow row(Timestamp time, String kind, String name, Said said) {
    return EventRow.newBuilder()
        .setTime(time)
        .setKind(kind)
        .setName(name)
        .setText(Words.shortened(said.text))
        .setCondition(said.condition)
        .build();
  }

  private static boolean isFailure(Event task) {
    var state = get(task, "state.new");
    return state.equals("failed") || state.equals("rejected");
  }

  private @Nullable Said say(Event event) {
    var isNew = event.getAction().equals("create");
    var isGone = event.getAction().equals("remove");
    return switch (event.getType()) {
      case "node", "service", "stack" ->
          isGone ? new Said(CONDITION_IDLE, "was removed") : sayOfPresent(event, isNew);
      case "task" -> {
        var node = survey.nodeName(get(event, "node.id"));
        yield new Said(CONDITION_FAILING, "lost a task on " + node + because(event));
      }
      default -> null;
    };
  }

  private static @Nullable Said sayOfPresent(Event event, boolean isNew) {
    if (event.getType().equals("stack")) {
      return ofDeployment(event);
    }
    if (event.getType().equals("node")) {
      return isNew ? new Said(CONDITION_HEALTHY, "joined the cluster") : byRule(event, OF_NODES);
    }
    if (isNew) {
      return new Said(CONDITION_CHANGING, "was created");
    }
    var update = byRule(event, OF_SERVICES);
    if (update != null) {
      return update;
    }
    if (event.containsAttributes("image.new")) {
      return new Said(
          CONDITION_CHANGING, "got the image " + Words.withoutDigest(get(event, "image.new")));
    }
    if (event.containsAttributes("replicas.new")) {
      var how = event.containsAttributes("autoscale") ? "autoscaled" : "scaled";
      return new Said(
          CONDITION_CHANGING,
          "was "
              + how
              + " from "
              + get(event, "replicas.old")
              + " to "
              + get(event, "replicas.new"));
    }
    return null;
  }

  private static Said ofDeployment(Event event) {
    var revision = "revision " + get(event, "revision");
    return switch (get(event, "state")) {
      case "deployed" -> new Said(CONDITION_HEALTHY, "deployed " + revision);
      case "failed" -> new Said(CONDITION_FAILING, "failed to deploy " + revision + because(event));
      default ->
          event.containsAttributes("err")
              ? new Said(
                  CONDITION_FAILING, "failed to deploy, and began to roll back" + because(event))
              : new Said(CONDITION_CHANGING, "began to deploy " + revision);
    };
  }

  private static @Nullable Said byRule(Event event, List<Rule> rules) {
    for (var rule : rules) {
      if (get(event, rule.attribute).equals(rule.value)) {
        return new Said(rule.condition, rule.text);
      }
    }
    return null;
  }

  private static String because(Event event) {
    var error = get(event, "err");
    return error.isEmpty() || error.equals(Redaction.HIDDEN) ? "" : ": " + error;
  }

  private static String get(Event event, String attribute) {
    return event.getAttributesOrDefault(attribute, "");
  }
}
