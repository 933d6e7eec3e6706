package dev.skein.api.route;

import static dev.skein.api.ApiException.badRequest;

import dev.skein.api.ApiException;
import dev.skein.model.Networks;
import dev.skein.model.Times;
import dev.skein.proto.v1.Filter;
import dev.skein.proto.v1.Network;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.function.Predicate;
import java.util.regex.Pattern;

/// Docker's filters of `network ls` and `network prune`.
final class NetworkFilter {
  /// The one filter that needs the cluster's state, and so the leader.
  static final String DANGLING = "dangling";

  static final List<String> OF_LIST =
      List.of(DANGLING, "driver", "id", "label", "name", "scope", "type");
  static final List<String> OF_PRUNE = List.of("label", "label!", "until");

  private static final Pattern AGE = Pattern.compile("(?:[0-9]+[hms]){1,3}");

  private NetworkFilter() {}

  /// Matches networks that pass all filters.
  ///
  /// @throws ApiException 400 for a filter that is not `known`, or for an invalid value
  static Predicate<Network> of(List<Filter> filters, List<String> known, Instant now) {
    Predicate<Network> all = _ -> true;
    for (var filter : filters) {
      var name = filter.getName();
      if (!known.contains(name)) {
        throw badRequest(
            "invalid filter '%s': use one of %s".formatted(name, String.join(", ", known)));
      }
      var values = filter.getValuesList().stream().map(value -> of(name, value, now)).toList();
      all =
          all.and(
              name.startsWith("label")
                  ? network -> values.stream().allMatch(value -> value.test(network))
                  : network -> values.stream().anyMatch(value -> value.test(network)));
    }
    return all;
  }

  private static Predicate<Network> of(String name, String value, Instant now) {
    return switch (name) {
      case "driver" -> network -> network.getSpec().getDriver().equals(value);
      case "id" -> network -> network.getId().contains(value);
      // Docker takes a regular expression; scripts use its anchors.
      case "name" -> network -> ("^" + network.getSpec().getName() + "$").contains(value);
      case "label" -> network -> hasLabel(network, value);
      case "label!" -> network -> !hasLabel(network, value);
      case "scope" -> network -> NetworkViews.scope(network).equals(value);
      case "type" -> {
        if (!value.equals("builtin") && !value.equals("custom")) {
          throw badRequest("invalid filter 'type=" + value + "': use builtin or custom");
        }
        yield network -> Networks.isLocal(network.getId()) == value.equals("builtin");
      }
      case "until" -> {
        var until = time(value, now);
        yield network -> Times.instant(network.getCreatedAt()).isBefore(until);
      }
      default -> _ -> true;
    };
  }

  private static boolean hasLabel(Network network, String label) {
    var parts = label.split("=", 2);
    var value = network.getSpec().getLabelsMap().get(parts[0]);
    return value != null && (parts.length == 1 || parts[1].equals(value));
  }

  private static Instant time(String value, Instant now) {
    try {
      if (value.matches("[0-9]{1,12}")) {
        return Instant.ofEpochSecond(Long.parseLong(value));
      }
      return AGE.matcher(value).matches()
          ? now.minus(Duration.parse("PT" + value))
          : Instant.parse(value);
    } catch (DateTimeException | ArithmeticException e) {
      throw badRequest(
          "invalid filter 'until="
              + value
              + "': use a time like 2006-01-02T15:04:05Z, or an age like 24h");
    }
  }
}
