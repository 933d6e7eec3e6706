package dev.skein.api.endpoint.network;

import static dev.skein.api.http.ApiException.badRequest;
import static dev.skein.api.operation.FilterValues.combined;
import static dev.skein.api.operation.FilterValues.moment;
import static dev.skein.model.filter.FilterValue.hasLabel;

import dev.skein.api.http.ApiException;
import dev.skein.common.time.Times;
import dev.skein.model.network.Networks;
import dev.skein.proto.v1.Filter;
import dev.skein.proto.v1.Network;
import java.time.Instant;
import java.util.List;
import java.util.function.Predicate;

/// Docker's filters of `network ls` and `network prune`.
final class NetworkFilter {
  /// The one filter that needs the cluster's state, and so the leader.
  static final String DANGLING = "dangling";

  static final List<String> OF_LIST =
      List.of(DANGLING, "driver", "id", "label", "name", "scope", "type");
  static final List<String> OF_PRUNE = List.of("label", "label!", "until");

  private NetworkFilter() {}

  /// Matches networks that pass all filters.
  ///
  /// @throws ApiException 400 for a filter that is not `known`, or for an invalid value
  static Predicate<Network> of(List<Filter> filters, List<String> known, Instant now) {
    for (var filter : filters) {
      var name = filter.getName();
      if (!known.contains(name)) {
        throw badRequest(
            "invalid filter '%s': use one of %s".formatted(name, String.join(", ", known)));
      }
    }
    return combined(filters, (name, value) -> of(name, value, now));
  }

  private static Predicate<Network> of(String name, String value, Instant now) {
    return switch (name) {
      case "driver" -> network -> network.getSpec().getDriver().equals(value);
      case "id" -> network -> network.getId().contains(value);
      // Docker takes a regular expression; scripts use its anchors.
      case "name" -> network -> ("^" + network.getSpec().getName() + "$").contains(value);
      case "label" -> network -> hasLabel(network.getSpec().getLabelsMap(), value);
      case "label!" -> network -> !hasLabel(network.getSpec().getLabelsMap(), value);
      case "scope" -> network -> NetworkViews.scope(network).equals(value);
      case "type" -> {
        if (!value.equals("builtin") && !value.equals("custom")) {
          throw badRequest("invalid filter 'type=" + value + "': use builtin or custom");
        }
        yield network -> Networks.isLocal(network.getId()) == value.equals("builtin");
      }
      case "until" -> {
        var until = moment(value, now);
        yield network -> Times.instant(network.getCreatedAt()).isBefore(until);
      }
      default -> _ -> true;
    };
  }
}
