package dev.skein.manager.dashboard;

import static dev.skein.proto.v1.Condition.CONDITION_DEGRADED;
import static dev.skein.proto.v1.Condition.CONDITION_FAILING;
import static dev.skein.proto.v1.Condition.CONDITION_HEALTHY;
import static dev.skein.proto.v1.Condition.CONDITION_IDLE;

import dev.skein.common.time.Times;
import dev.skein.manager.access.read.Redaction;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.query.EventLog;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.proto.v1.Condition;
import dev.skein.proto.v1.Event;
import dev.skein.proto.v1.EventRow;
import dev.skein.proto.v1.Node;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// The latest events that matter to people, in words and newest first. Reads the event log on
/// demand, and keeps only such events. Thread-safe.
final class RecentEvents {
  private static final int ROWS_MAX = 20;
  private static final int KEPT_MAX = 1_000;

  /// An attribute value that is worth a sentence.
  private record Rule(String attribute, String value, Condition condition, String text) {}

  private record Description(Condition condition, String text) {}

  private static final List<Rule> OF_NODES =
      List.of(
          new Rule("leader.new", "true", CONDITION_IDLE, "became the leader"),
          new Rule("state.new", "down", CONDITION_FAILING, "went down"),
          new Rule("state.old", "down", CONDITION_HEALTHY, "came back"),
          new Rule("availability.new", "drain", CONDITION_IDLE, "began to drain"),
          new Rule("availability.new", "pause", CONDITION_IDLE, "was paused"),
          new Rule("availability.new", "active", CONDITION_HEALTHY, "was activated"),
          new Rule("role.new", "manager", CONDITION_IDLE, "was promoted to a manager"),
          new Rule("role.new", "worker", CONDITION_IDLE, "was demoted to a worker"));

  private static final String UPDATE = "updatestate.new";
  private static final List<Rule> OF_SERVICES =
      List.of(
          new Rule("stopped.new", "true", CONDITION_IDLE, "was stopped"),
          new Rule("stopped.new", "false", CONDITION_IDLE, "was started"),
          new Rule(UPDATE, "updating", CONDITION_IDLE, "began to update"),
          new Rule(UPDATE, "canary", CONDITION_IDLE, "reached its canaries"),
          new Rule(UPDATE, "paused", CONDITION_DEGRADED, "paused its update"),
          new Rule(UPDATE, "completed", CONDITION_HEALTHY, "was updated"),
          new Rule(UPDATE, "rollback_started", CONDITION_DEGRADED, "began to roll back"),
          new Rule(UPDATE, "rollback_paused", CONDITION_FAILING, "paused its rollback"),
          new Rule(UPDATE, "rollback_completed", CONDITION_HEALTHY, "was rolled back"));

  private final EventLog log;
  private final ArrayDeque<Event> kept = new ArrayDeque<>();
  private EventLog.Cursor cursor;

  RecentEvents(EventLog log) {
    this.log = log;
    this.cursor = log.fromOldest();
  }

  /// Records an election, which the event log lacks because it is not a commit.
  synchronized void elected(Node node, Instant now) {
    var event = Event.newBuilder().setType("node").setActorId(node.getId());
    event.putAttributes("name", NodeNames.of(node)).putAttributes("leader.new", "true");
    keep(event.setTime(Times.timestamp(now)).build());
  }

  List<EventRow> all(ViewContext context) {
    return rows(context, _ -> true);
  }

  /// @param attribute names the service or the node in the events of its tasks
  List<EventRow> of(ViewContext context, String attribute, String id) {
    return rows(
        context,
        event ->
            event.getActorId().equals(id) || (isTask(event) && get(event, attribute).equals(id)));
  }

  List<EventRow> ofStack(ViewContext context, String name) {
    return rows(
        context,
        event -> get(event, event.getType().equals("stack") ? "name" : Stacks.LABEL).equals(name));
  }

  private synchronized List<Event> latest() {
    try {
      cursor.next(Integer.MAX_VALUE, 0).stream()
          .filter(each -> say(each, "") != null)
          .forEach(this::keep);
    } catch (Rejection overtaken) {
      cursor = log.fromOldest();
      return latest();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return List.copyOf(kept);
  }

  private void keep(Event event) {
    if (kept.size() == KEPT_MAX) {
      kept.removeLast();
    }
    kept.addFirst(event);
  }

  private List<EventRow> rows(ViewContext context, Predicate<Event> wanted) {
    var rows = new ArrayList<EventRow>();
    // A crash loop gets one row.
    var failures = new HashSet<List<String>>();
    var events =
        latest().stream()
            .filter(wanted)
            .sorted((a, b) -> Times.compare(b.getTime(), a.getTime()))
            .iterator();
    while (events.hasNext() && rows.size() < ROWS_MAX) {
      var event = events.next();
      var isRepeated =
          isTask(event) && !failures.add(List.of(get(event, "service.id"), get(event, "err")));
      var shown = isRepeated ? null : context.scope.shown(event);
      var said = shown == null ? null : say(shown, context.nodeName(get(event, "node.id")));
      if (said != null) {
        rows.add(
            EventRow.newBuilder()
                .setTime(event.getTime())
                .setKind(isTask(event) ? "service" : event.getType())
                .setName(get(event, isTask(event) ? "service.name" : "name"))
                .setText(ViewText.shortened(said.text))
                .setCondition(said.condition)
                .build());
      }
    }
    return rows;
  }

  private static boolean isTask(Event event) {
    return event.getType().equals("task");
  }

  /// Describes an event, or returns null if the event is not worth a row.
  private static @Nullable Description say(Event event, String node) {
    return switch (event.getType()) {
      case "node", "service", "stack" ->
          event.getAction().equals("remove")
              ? new Description(CONDITION_IDLE, "was removed")
              : sayOfPresent(event);
      case "task" ->
          List.of("failed", "rejected").contains(get(event, "state.new"))
              ? new Description(CONDITION_FAILING, "lost a task on " + node + because(event))
              : null;
      default -> null;
    };
  }

  private static @Nullable Description sayOfPresent(Event event) {
    var isNew = event.getAction().equals("create");
    if (event.getType().equals("stack")) {
      return ofDeployment(event);
    }
    if (event.getType().equals("node")) {
      return isNew
          ? new Description(CONDITION_HEALTHY, "joined the cluster")
          : byRule(event, OF_NODES);
    }
    if (isNew) {
      return new Description(CONDITION_IDLE, "was created");
    }
    var update = byRule(event, OF_SERVICES);
    if (update != null) {
      return update;
    }
    if (event.containsAttributes("image.new")) {
      return new Description(
          CONDITION_IDLE, "got the image " + ViewText.withoutDigest(get(event, "image.new")));
    }
    if (event.containsAttributes("jobiteration.new") && !event.containsAttributes("schedule")) {
      return new Description(CONDITION_IDLE, "began a run");
    }
    if (event.containsAttributes("replicas.new")) {
      var how = event.containsAttributes("autoscale") ? "autoscaled" : "scaled";
      var change =
          "from %s to %s".formatted(get(event, "replicas.old"), get(event, "replicas.new"));
      return new Description(CONDITION_IDLE, "was " + how + " " + change);
    }
    return null;
  }

  private static Description ofDeployment(Event event) {
    var revision = "revision " + get(event, "revision");
    return switch (get(event, "state")) {
      case "deployed" -> new Description(CONDITION_HEALTHY, "deployed " + revision);
      case "failed" ->
          new Description(CONDITION_FAILING, "failed to deploy " + revision + because(event));
      default ->
          event.containsAttributes("err")
              ? new Description(
                  CONDITION_FAILING, "failed to deploy, and began to roll back" + because(event))
              : new Description(CONDITION_IDLE, "began to deploy " + revision);
    };
  }

  private static @Nullable Description byRule(Event event, List<Rule> rules) {
    for (var rule : rules) {
      if (get(event, rule.attribute).equals(rule.value)) {
        return new Description(rule.condition, rule.text);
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
