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

  /// Stands for a middleware that may keep clients out. No route is valid with it.
  private static final String UNKNOWN_GUARD = "<GUARD>";

  private static final Pattern GUARD =
      Pattern.compile("^(allow=|basic-auth=|forward-auth=|auth-header=|" + UNKNOWN_GUARD + ")");

  /// An image or a program, but none of Traefik's helpers, such as `traefik-forward-auth`.
  private static final Pattern TRAEFIK = Pattern.compile("(.*[/_-])?traefik([:@][^/]*)?");

  /// Without `traefik.`, and with keys of any case.
  private final SortedMap<String, String> labels;

  private final SortedMap<String, String> stackLabels;

  /// The port and then the options of each address, by what each of them sets.
  private final Map<String, Map<String, String>> routes = new LinkedHashMap<>();

  private final Set<String> lacking = new LinkedHashSet<>();

  /// The service's own routers, and why routes have more guards than their routers.
  private final List<TraefikRouter> routers = new ArrayList<>();

  private final Set<String> remarks = new LinkedHashSet<>();
  private final ServiceSpec spec;
  private int addressCount;

  private TraefikHints(ServiceSpec spec, SortedMap<String, String> stackLabels) {
    this.spec = spec;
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
    var hints =
        specs.stream()
            .map(spec -> new TraefikHints(spec, stackLabels))
            .filter(TraefikHints::isEnabled)
            .toList();
    hints.forEach(each -> each.labels.keySet().forEach(each::read));
    var routers = hints.stream().flatMap(each -> each.routers.stream()).toList();
    return hints.stream()
        .filter(each -> each.spec.getRoutesCount() == 0)
        .filter(each -> each.spec.getLabelsMap().keySet().stream().noneMatch(LabelRoutes::isKey))
        .map(each -> each.warning(routers))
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

  private boolean isEnabled() {
    return !labels.isEmpty() && !labels.getOrDefault("enable", "").equalsIgnoreCase("false");
  }

  /// Gives each route the guards of all routers whose requests it would get.
  private void guard(List<TraefikRouter> all) {
    for (var own : routers) {
      var address = own.address().host() + own.address().path();
      var route = routes.get(address);
      if (route == null || !own.isRestated()) {
        continue;
      }
      for (var other : all) {
        if (!other.guards().isEmpty()
            && other.losesRequestsTo(own, all)
            && addGuards(route, other)) {
          remarks.add(
              "%s has the guard of the router %s, because it gets some of that router's requests"
                  .formatted(address, other.name()));
        }
      }
    }
  }

  /// Two address lists or two logins can't be joined, so the user must choose.
  private static boolean addGuards(Map<String, String> route, TraefikRouter router) {
    var before = Map.copyOf(route);
    for (var guard : router.guards()) {
      var kind = guard.replaceFirst("=.*", "=");
      var differs =
          before.keySet().stream()
              .anyMatch(key ->
                  key.startsWith(kind)
                      && router.guards().stream().noneMatch(key::equalsIgnoreCase));
      var option = differs && !kind.startsWith("auth-header") ? UNKNOWN_GUARD : guard;
      route.putIfAbsent(LetterCase.lower(option), CommaFields.quoted(option));
    }
    return route.size() > before.size();
  }

  private String warning(List<TraefikRouter> all) {
    guard(all);
    var lines =
        routes.entrySet().stream()
            .map(route -> route.getKey() + ":" + String.join(",", route.getValue().values()))
            .map(route -> "'" + route.replace("'", "''").replace("$", "$$") + "'")
            .collect(joining(", "));
    var lacks = lacking.stream().limit(ITEMS_MAX).collect(joining(", "));
    var why = remarks.stream().limit(ITEMS_MAX).collect(joining("; "));
    return ("service %s: its traefik.* labels make no route, because no service runs Traefik. "
            .formatted(spec.getName())
        + (why.isEmpty() ? "" : "Routes match whole segments of a path: " + why + ". ")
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
        var router = key.substring(0, key.length() - "rule".length());
        (addresses.isEmpty() ? TraefikRule.hostsOf(labels.getOrDefault(key, "")) : addresses)
            .forEach(address -> routers.add(router(router, address, false)));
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
    server.forEach((key, value) -> {
      switch (LetterCase.lower(key).replaceFirst(".*loadbalancer\\.", "")) {
        case "server.port" -> options.set(0, value);
        case "server.scheme" -> options.addAll(value.equals("http") ? List.of() : List.of(value));
        case "sticky", "sticky.cookie", "sticky.cookie.name" -> options.add("sticky");
        default -> {}
      }
    });
    options.addAll(middlewares(router, address));
    routers.add(router(router, address, true));
    var route = routes.computeIfAbsent(address.host() + address.path(), _ -> new LinkedHashMap<>());
    route.putIfAbsent("", options.removeFirst());
    for (var option : options) {
      // A later value of a header replaces an earlier one.
      var key = option.contains("-header=") ? option.split(":", 2)[0] : option;
      route.put(LetterCase.lower(key), CommaFields.quoted(option));
    }
  }

  private TraefikRouter router(String router, TraefikRule.Address address, boolean isRestated) {
    var priority = labels.getOrDefault(router + "priority", "").strip();
    return new TraefikRouter(
        router.replaceFirst("(?i)^http\\.routers\\.", "").replaceFirst("\\.$", ""),
        address,
        priority.matches("-?[1-9][0-9]{0,17}")
            ? Long.parseLong(priority)
            : labels.getOrDefault(router + "rule", "").length(),
        middlewares(router, address).stream().filter(GUARD.asPredicate()).toList(),
        isRestated);
  }

  private List<String> middlewares(String router, TraefikRule.Address address) {
    var options = new ArrayList<String>();
    TraefikMiddleware.each("", labels.getOrDefault(router + "middlewares", "")).stream()
        .distinct()
        .forEach(name -> options.addAll(middleware(name, address.path())));
    // Traefik 1 has no middlewares.
    if (below(labels, router).keySet().stream()
        .anyMatch(key -> key.matches("(?i)(auth|whitelist).*"))) {
      options.add(UNKNOWN_GUARD);
    }
    return options;
  }

  private List<String> middleware(String reference, String path) {
    var name = reference.replaceFirst("@(docker|swarm)$", "");
    var settings = below(stackLabels, "http.middlewares." + name + ".");
    var options = new ArrayList<String>();
    if (settings.isEmpty()) {
      lacking.add("the middleware " + name);
      options.add(UNKNOWN_GUARD);
    }
    for (var setting : settings.keySet()) {
      var restated = TraefikMiddleware.options(setting, settings, path);
      if (restated == null) {
        lacking.add("%s of the middleware %s".formatted(setting.replaceFirst("\\..*", ""), name));
        if (setting.matches("(?i)(chain|plugin|digestauth|ip(allow|white)list)\\..*")) {
          options.add(UNKNOWN_GUARD);
        }
      } else {
        options.addAll(restated);
      }
    }
    return options;
  }
}
