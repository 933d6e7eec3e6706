package dev.skein.manager.route.traefik;

import static java.util.stream.Collectors.joining;

import dev.skein.common.text.CommaFields;
import dev.skein.common.text.LetterCase;
import dev.skein.model.route.LabelRoutes;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/// The warning for one service whose `traefik.*` labels nothing reads.
public final class TraefikHints {
  private static final int ITEMS_MAX = 32;

  /// An image or a program, but none of Traefik's helpers, such as `traefik-forward-auth`.
  private static final Pattern TRAEFIK = Pattern.compile("(.*[/_-])?traefik([:@][^/]*)?");

  /// Without `traefik.`, and with keys of any case.
  private final SortedMap<String, String> labels;

  private final SortedMap<String, String> stackLabels;

  /// The port and then the options of each address, by what each of them sets.
  private final Map<String, Map<String, String>> routes = new LinkedHashMap<>();

  private final Set<String> lacking = new LinkedHashSet<>();
  private int addressCount;

  private TraefikHints(ServiceSpec spec, SortedMap<String, String> stackLabels) {
    labels = labels(List.of(spec));
    this.stackLabels = stackLabels;
  }

  /// Returns the warnings for a stack's services, or none if any service runs Traefik.
  public static List<String> warnings(ClusterState state, List<ServiceSpec> specs) {
    var stackLabels = labels(specs);
    var others = state.objects(Kinds.SERVICE).values().stream().map(Service::getSpec);
    if (stackLabels.isEmpty()
        || Stream.concat(specs.stream(), others).anyMatch(TraefikHints::runsTraefik)) {
      return List.of();
    }
    return specs.stream()
        .filter(spec -> spec.getRoutesCount() == 0)
        .filter(spec -> spec.getLabelsMap().keySet().stream().noneMatch(LabelRoutes::isKey))
        .flatMap(spec -> new TraefikHints(spec, stackLabels).warning(spec.getName()))
        .toList();
  }

  private static boolean runsTraefik(ServiceSpec spec) {
    var container = spec.getTaskTemplate().getContainerSpec();
    var program = container.getCommandCount() == 0 ? "" : container.getCommand(0);
    return Stream.of(container.getImage(), program).anyMatch(TRAEFIK.asMatchPredicate());
  }

  private static SortedMap<String, String> labels(List<ServiceSpec> specs) {
    var all = new TreeMap<String, String>(String.CASE_INSENSITIVE_ORDER);
    for (var spec : specs) {
      all.putAll(spec.getTaskTemplate().getContainerSpec().getLabelsMap());
      all.putAll(spec.getLabelsMap());
    }
    return below(all, "traefik.");
  }

  private static SortedMap<String, String> below(SortedMap<String, String> labels, String prefix) {
    var found = new TreeMap<String, String>(String.CASE_INSENSITIVE_ORDER);
    labels
        .subMap(prefix, prefix + Character.MAX_VALUE)
        .forEach((key, value) -> found.put(key.substring(prefix.length()), value));
    return found;
  }

  private Stream<String> warning(String service) {
    if (labels.isEmpty() || labels.getOrDefault("enable", "").equalsIgnoreCase("false")) {
      return Stream.empty();
    }
    labels.keySet().forEach(this::read);
    var lines =
        routes.entrySet().stream()
            .map(route -> route.getKey() + ":" + String.join(",", route.getValue().values()))
            .map(route -> "'" + route.replace("'", "''").replace("$", "$$") + "'")
            .collect(joining(", "));
    var lacks = lacking.stream().limit(ITEMS_MAX).collect(joining(", "));
    return Stream.of(
        "service %s: its traefik.* labels make no route, because no service runs Traefik. "
                .formatted(service)
            + (lacks.isEmpty() ? "" : "Find options yourself for: " + lacks + ". ")
            + "Give the service this line"
            + (lines.isEmpty() || lines.contains("<") ? ", and fill in each <NAME>" : "")
            + ": x-skein: {routes: [%s]}".formatted(lines.isEmpty() ? "'<HOST>:<PORT>'" : lines));
  }

  private void read(String key) {
    var lower = LetterCase.lower(key);
    if (lower.matches("(http\\.routers\\.[^.]+|([^.]+\\.)?frontend)\\.rule")) {
      var addresses = TraefikRule.addresses(labels.getOrDefault(key, ""));
      addressCount += addresses.size();
      if (addresses.isEmpty() || addressCount > ITEMS_MAX) {
        lacking.add("traefik." + key);
      } else {
        addresses.forEach(
            address -> add(key.substring(0, key.length() - "rule".length()), address));
      }
    } else if (lower.matches("(tcp|udp)\\.routers\\..*(rule|entrypoints)")
        || lower.matches("([^.]+\\.)?frontend\\.(?!entrypoints|passhostheader|priority).*")) {
      lacking.add("traefik." + key);
    }
  }

  /// Routers with one address, as for HTTP and for HTTPS, become one route with all their options.
  private void add(String router, TraefikRule.Address address) {
    var named = labels.getOrDefault(router + "service", "").replaceFirst("@.*", "");
    var server = below(labels, "http.services." + (named.isEmpty() ? "" : named + "."));
    var segment = router.replaceFirst("(?i)frontend\\.$", "");
    var options = new ArrayList<String>();
    options.add(labels.getOrDefault(segment + "port", labels.getOrDefault("port", "<PORT>")));
    server.forEach(
        (key, value) -> {
          switch (LetterCase.lower(key).replaceFirst(".*loadbalancer\\.", "")) {
            case "server.port" -> options.set(0, value);
            case "server.scheme" ->
                options.addAll(value.equals("http") ? List.of() : List.of(value));
            case "sticky", "sticky.cookie", "sticky.cookie.name" -> options.add("sticky");
            default -> {}
          }
        });
    TraefikMiddleware.each("", labels.getOrDefault(router + "middlewares", "")).stream()
        .distinct()
        .forEach(name -> options.addAll(middleware(name, address.path())));
    var route = routes.computeIfAbsent(address.host() + address.path(), _ -> new LinkedHashMap<>());
    route.putIfAbsent("", options.removeFirst());
    for (var option : options) {
      // A later value of a header replaces an earlier one.
      var key = option.contains("-header=") ? option.split(":", 2)[0] : option;
      route.put(LetterCase.lower(key), CommaFields.quoted(option));
    }
  }

  private List<String> middleware(String reference, String path) {
    var name = reference.replaceFirst("@(docker|swarm)$", "");
    var settings = below(stackLabels, "http.middlewares." + name + ".");
    if (settings.isEmpty()) {
      lacking.add("the middleware " + name);
    }
    var options = new ArrayList<String>();
    for (var setting : settings.keySet()) {
      var restated = TraefikMiddleware.options(setting, settings, path);
      if (restated == null) {
        lacking.add("%s of the middleware %s".formatted(setting.replaceFirst("\\..*", ""), name));
      } else {
        options.addAll(restated);
      }
    }
    return options;
  }
}
