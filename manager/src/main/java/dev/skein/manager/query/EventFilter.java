package dev.skein.manager.query;

import dev.skein.common.time.Times;
import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.Event;
import dev.skein.proto.v1.EventsRequest;
import dev.skein.state.Kinds;
import java.time.Instant;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Selects the events that a request asks for.
public final class EventFilter {
  /// Filters that don't name an object.
  private static final Set<String> GENERAL = Set.of("type", "event", "scope", "label");

  /// Docker's kinds that have no events here: their filters match nothing.
  private static final Set<String> ONLY_DOCKER = Set.of("container", "volume", "plugin", "daemon");

  private static final Set<String> KNOWN =
      Stream.of(GENERAL, ONLY_DOCKER, Kinds.ALL)
          .flatMap(names -> names.stream().map(String::valueOf))
          .collect(Collectors.toUnmodifiableSet());

  private final Filters filters;
  private final Instant since;
  private final Instant until;

  /// @throws Rejection for an unknown filter
  public EventFilter(EventsRequest request) throws Rejection {
    this.filters = new Filters(request.getFiltersList(), KNOWN);
    this.since = request.hasSince() ? Times.instant(request.getSince()) : Instant.MIN;
    this.until = request.hasUntil() ? Times.instant(request.getUntil()) : Instant.MAX;
  }

  /// End of the stream; [Instant#MAX] for never.
  public Instant until() {
    return until;
  }

  public boolean includes(Event event) {
    var time = Times.instant(event.getTime());
    return !time.isBefore(since)
        && !time.isAfter(until)
        && filters.any("type", event.getType(), String::equals)
        && filters.any("event", event.getAction(), String::equals)
        && filters.any("scope", "swarm", String::equals)
        && filters.labels("label", event.getAttributesMap())
        && isOfNamedObject(event);
  }

  /// Object filters are alternatives: `node=a` and `service=b` select the events of either. A
  /// service filter also selects the events of the service's tasks.
  private boolean isOfNamedObject(Event event) {
    var named = false;
    for (var type : KNOWN) {
      if (GENERAL.contains(type)) {
        continue;
      }
      for (var value : filters.of(type)) {
        named = true;
        if (event.getType().equals(type) && isCalled(event, value)) {
          return true;
        }
        if (type.equals("service") && event.getType().equals("task") && isTaskOf(event, value)) {
          return true;
        }
      }
    }
    return !named;
  }

  private static boolean isCalled(Event event, String value) {
    return event.getActorId().equals(value)
        || value.equalsIgnoreCase(event.getAttributesOrDefault("name", ""));
  }

  private static boolean isTaskOf(Event event, String service) {
    return service.equals(event.getAttributesOrDefault("service.id", ""))
        || service.equalsIgnoreCase(event.getAttributesOrDefault("service.name", ""));
  }
}
