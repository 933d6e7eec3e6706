package dev.skein.model.route;

import static dev.skein.common.text.InputChecks.require;

import dev.skein.common.net.NumericAddress;
import dev.skein.common.text.CommaFields;
import dev.skein.common.text.LetterCase;
import dev.skein.common.text.Quantity;
import dev.skein.common.text.TypoSuggestion;
import dev.skein.common.text.UserText;
import dev.skein.common.time.GoDuration;
import dev.skein.common.time.Times;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RouteHeader;
import dev.skein.proto.v1.RouteTls;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.regex.Pattern;

/// A route as people write it in flags, labels and Compose files: `HOST[/PATH]:PORT` or
/// `host=HOST,port=PORT`, and then options after commas. Wrong text gets an
/// [IllegalArgumentException] that says what to write.
public final class RouteText {
  private static final String STICKY_COOKIE = "skein-sticky";
  private static final com.google.protobuf.Duration HSTS = Times.proto(Duration.ofDays(365));
  private static final List<String> SWITCHES =
      words(
          "strip-prefix allow-http h2c sticky access-log hsts cors maintenance https compress"
              + " prefer-local add-slash");
  private static final List<String> SETTINGS =
      words(
          """
          host path port tls certificate max-body max-rate response-timeout idle-timeout allow
          basic-auth redirect redirect-status request-header response-header maintenance-allow
          forward-auth auth-header auth-sign-in user-header
          """);
  private static final List<String> REPEATABLE =
      words("allow request-header response-header cors maintenance-allow auth-header");
  private static final String REMOVAL = "no-";

  /// The options that mean nothing without another one.
  private static final Map<String, List<String>> DEPENDENTS =
      Map.of(
          "maintenance", words("maintenance-allow"),
          "forward-auth", words("auth-header auth-sign-in"),
          "basic-auth", words("user-header"),
          "redirect", words("redirect-status"));

  private static final Pattern OPTION = Pattern.compile("(?s)[\\w-]+\\s*=.*");
  private static final Pattern SCHEME = Pattern.compile("(?s)[A-Za-z][A-Za-z0-9]*://.*");
  private static final Pattern TWO_PORTS = Pattern.compile("[^:/]+:[0-9]+:[0-9]+");

  private RouteText() {}

  private static List<String> words(String text) {
    return List.of(text.strip().split("\\s", -1));
  }

  public static Route parse(String text) {
    return parse(options(text));
  }

  /// Reads options by name; a switch may have an empty value.
  public static Route parse(List<Map.Entry<String, String>> options) {
    var route = read(options);
    if (route.getTargetPort() == 0 && !route.hasRedirect()) {
      throw new IllegalArgumentException(
          "the port is missing: add the one that the tasks listen on, as in %s:8080"
              .formatted(Routes.address(route)));
    }
    RouteCheck.check(route);
    return route;
  }

  /// The [Routes#address] in a route's text, which may lack the port.
  public static String address(String text) {
    return Routes.address(read(options(text)));
  }

  /// Returns the address of the route that a text for [#changed] names.
  public static String addressOfChange(String text) {
    var named = options(text).stream().filter(option -> key(option).matches("host|path"));
    return Routes.address(read(named.toList()));
  }

  /// Returns the route with the options of the text in place of its own options of those names. A
  /// header replaces only the header of its name. `no-OPTION` removes an option, and
  /// `no-OPTION=VALUE` one of its values.
  public static Route changed(Route present, String text) {
    var options = options(format(present));
    var added = new ArrayList<Map.Entry<String, String>>();
    var removed = new HashSet<String>();
    for (var option : options(text)) {
      if (key(option).startsWith(REMOVAL)) {
        var key = key(option).substring(REMOVAL.length());
        remove(options, key, option.getValue());
        removed.add(option.getValue().isEmpty() ? key : "");
      } else {
        options.removeIf(old -> key(old).equals(key(option)) && slot(old).equals(slot(option)));
        added.add(option);
      }
    }
    for (var option : added) {
      require(!removed.contains(key(option)), key(option) + " is both set and removed");
      options.add(option);
    }
    return parse(options);
  }

  private static void remove(List<Map.Entry<String, String>> options, String key, String value) {
    if (!SWITCHES.contains(key) && !SETTINGS.contains(key)) {
      throw unknown(key);
    }
    require(!key.matches("host|path"), "a route keeps its host and its path");
    if (value.isEmpty()) {
      var dependents = DEPENDENTS.getOrDefault(key, List.of());
      options.removeIf(old -> key(old).equals(key) || dependents.contains(key(old)));
      return;
    }
    require(REPEATABLE.contains(key), REMOVAL + key + " takes no value");
    require(
        options.removeIf(old ->
            key(old).equals(key)
                && value.equalsIgnoreCase(slot(old).isEmpty() ? old.getValue() : slot(old))),
        "the route's %s has no such value".formatted(key));
  }

  /// The name of the header that an option sets; "" for another option.
  private static String slot(Map.Entry<String, String> option) {
    return key(option).matches("(request|response)-header")
        ? LetterCase.lower(option.getValue().split(":", 2)[0].strip())
        : "";
  }

  private static String key(Map.Entry<String, String> option) {
    return LetterCase.lower(option.getKey()).replace('_', '-');
  }

  private static List<Map.Entry<String, String>> options(String text) {
    var fields = new ArrayList<>(CommaFields.split(text.strip()));
    var options = new ArrayList<Map.Entry<String, String>>();
    var first = fields.getFirst().strip();
    if (!OPTION.matcher(first).matches() && !SWITCHES.contains(first)) {
      addShortForm(fields.removeFirst().strip(), options);
    }
    for (var field : fields) {
      var parts = field.split("=", 2);
      if (!field.isBlank()) {
        options.add(Map.entry(parts[0].strip(), parts.length == 2 ? parts[1].strip() : ""));
      }
    }
    return options;
  }

  private static void addShortForm(String text, List<Map.Entry<String, String>> options) {
    refuseScheme(text);
    if (text.startsWith("[") || NumericAddress.parse(text).isPresent()) {
      throw RouteCheck.isAddress(text);
    }
    var colon = text.lastIndexOf(':');
    var slash = text.indexOf('/');
    require(
        slash < 0 || text.lastIndexOf(':', slash) < 0, "the port comes last: write HOST/PATH:PORT");
    require(
        !TWO_PORTS.matcher(text).matches(),
        "a route has one port, the one that the tasks listen on: clients use the cluster's"
            + " --http-port and --https-port");
    var end = colon < 0 ? text.length() : colon;
    options.add(Map.entry("host", text.substring(0, slash < 0 ? end : slash)));
    if (slash >= 0) {
      options.add(Map.entry("path", text.substring(slash, end)));
    }
    if (colon >= 0 && colon < text.length() - 1) {
      options.add(Map.entry("port", text.substring(colon + 1)));
    }
  }

  private static void refuseScheme(String text) {
    if (SCHEME.matcher(text).matches()) {
      throw new IllegalArgumentException(
          "leave out %s: a route is HOST[/PATH]:PORT, with the port that the tasks listen on; it serves HTTPS unless it has tls=off"
              .formatted(text.substring(0, text.indexOf("://") + 3)));
    }
  }

  private static Route read(List<Map.Entry<String, String>> options) {
    var route = Route.newBuilder();
    var seen = new HashSet<String>();
    var before = "";
    for (var option : options) {
      var key = key(option);
      if (!SWITCHES.contains(key) && !SETTINGS.contains(key)) {
        // This may be the rest of a header's value, and so a part of a credential.
        require(
            !before.matches("(request|response)-header"),
            "the field after %1$s is no option: if the value has commas, put \"%1$s=NAME:VALUE\" in double quotes"
                .formatted(before));
        throw unknown(key);
      }
      require(seen.add(key) || REPEATABLE.contains(key), key + " is given twice");
      if (option.getValue().isEmpty() && SETTINGS.contains(key) && !key.equals("host")) {
        throw new IllegalArgumentException(key + " needs a value: write " + key + "=VALUE");
      }
      set(route, key, option.getValue());
      before = key;
    }
    if (route.hasMaintenance() && !route.getMaintenance().getOn()) {
      // With `maintenance=false` the addresses may stay in a file for the next time.
      require(seen.contains("maintenance"), "maintenance-allow goes with maintenance");
      route.clearMaintenance();
    }
    require(
        seen.contains("redirect") || !route.hasRedirect(), "redirect-status goes with redirect");
    require(
        !route.getHost().isEmpty(),
        "the host is missing: write HOST[/PATH]:PORT, as in shop.example.com:8080");
    if (seen.contains("certificate") && !seen.contains("tls")) {
      route.setTls(RouteTls.ROUTE_TLS_SECRET);
    }
    return route.build();
  }

  private static IllegalArgumentException unknown(String key) {
    if (key.contains(".")) {
      return new IllegalArgumentException(
          "'%s' is no option: write one route for each host, as HOST[/PATH]:PORT without spaces"
              .formatted(UserText.oneLine(key)));
    }
    var known = new ArrayList<>(SETTINGS);
    known.addAll(SWITCHES);
    var nearest = TypoSuggestion.nearest(key, known);
    return new IllegalArgumentException(
        "unknown option '%s': %s"
            .formatted(
                UserText.oneLine(key),
                nearest == null
                    ? "use " + String.join(", ", known)
                    : "did you mean " + nearest + "?"));
  }

  private static void set(Route.Builder route, String key, String value) {
    switch (key) {
      case "host" -> {
        refuseScheme(value);
        route.setHost(value.isEmpty() ? "" : RouteCheck.host(value));
      }
      case "path" -> route.setPath(RouteCheck.path(value));
      case "port" -> route.setTargetPort(number(key, value, 1, RouteCheck.PORT_MAX));
      case "strip-prefix" -> route.setStripPrefix(isOn(key, value));
      case "tls" -> route.setTls(tls(value));
      case "certificate" -> route.setCertificateSecret(value);
      case "allow-http" -> route.setAllowHttp(isOn(key, value));
      case "h2c" -> route.setH2C(isOn(key, value));
      case "sticky" ->
          route.setStickyCookie(
              switch (LetterCase.lower(value)) {
                case "", "true" -> STICKY_COOKIE;
                case "false" -> "";
                default -> value;
              });
      case "max-body" -> route.setMaxBodyBytes(Quantity.bytes(value));
      case "max-rate" -> route.setMaxRate(number(key, value, 0, RouteCheck.RATE_MAX));
      case "response-timeout" -> route.setResponseTimeout(duration(value));
      case "idle-timeout" -> route.setIdleTimeout(duration(value));
      case "allow" -> route.addAllow(value);
      case "basic-auth" -> route.setBasicAuthSecret(value);
      case "access-log" -> route.setAccessLog(isOn(key, value)).setNoRequestLog(!isOn(key, value));
      case "redirect" -> route.getRedirectBuilder().setTo(value);
      case "redirect-status" -> route.getRedirectBuilder().setStatus(number(key, value, 301, 308));
      case "request-header" -> route.addRequestHeaders(header(key, value));
      case "response-header" -> route.addResponseHeaders(header(key, value));
      case "hsts" -> {
        // An age of 0 makes browsers forget the host.
        if (!value.equalsIgnoreCase("false")) {
          var isDefault = value.isEmpty() || value.equalsIgnoreCase("true");
          route.setHsts(
              isDefault ? HSTS : Times.proto(Duration.ofNanos(GoDuration.parseWithDays(value))));
        }
      }
      case "cors" ->
          ifOn(value, origin -> route.addCors(origin.isEmpty() ? Routes.CORS_ANY : origin));
      case "maintenance" ->
          ifOn(value, page -> route.getMaintenanceBuilder().setOn(true).setPageSecret(page));
      case "maintenance-allow" -> route.getMaintenanceBuilder().addAllow(value);
      case "forward-auth" -> route.getForwardAuthBuilder().setAddress(value);
      case "auth-header" -> route.getForwardAuthBuilder().addHeaders(value);
      case "auth-sign-in" -> route.getForwardAuthBuilder().setSignIn(value);
      case "https" -> route.setHttps(isOn(key, value));
      case "compress" -> route.setCompress(isOn(key, value));
      case "prefer-local" -> route.setPreferLocal(isOn(key, value));
      case "user-header" -> route.setUserHeader(value);
      case "add-slash" -> route.setAddSlash(isOn(key, value));
      default -> throw unknown(key);
    }
  }

  private static RouteHeader header(String key, String text) {
    var parts = text.split(":", 2);
    require(
        parts.length == 2 && !text.startsWith("\""),
        "write %s=NAME:VALUE, and the whole option in double quotes if it has commas"
            .formatted(key));
    return RouteHeader.newBuilder().setName(parts[0].strip()).setValue(parts[1].strip()).build();
  }

  static boolean isTruthValue(String value) {
    return value.matches("(?i)true|false|1|0");
  }

  /// Reads a switch that may have a value in place of `true`, which `set` gets as an empty one.
  private static void ifOn(String value, Consumer<String> set) {
    if (!isTruthValue(value)) {
      set.accept(value);
    } else if (isOn("", value)) {
      set.accept("");
    }
  }

  private static int number(String key, String value, int least, int most) {
    var number = value.matches("[0-9]{1,9}") ? Integer.parseInt(value) : -1;
    if (number < least || number > most) {
      throw new IllegalArgumentException(
          "invalid %s '%s': must be a number between %d and %d"
              .formatted(key, UserText.oneLine(value), least, most));
    }
    return number;
  }

  private static boolean isOn(String key, String value) {
    return switch (LetterCase.lower(value)) {
      case "", "true", "1" -> true;
      case "false", "0" -> false;
      default -> throw new IllegalArgumentException(key + " must be true or false, or stand alone");
    };
  }

  private static com.google.protobuf.Duration duration(String value) {
    return Times.proto(Duration.ofNanos(GoDuration.parse(value)));
  }

  private static RouteTls tls(String value) {
    for (var tls : RouteTls.values()) {
      if (name(tls).equalsIgnoreCase(value)) {
        return tls;
      }
    }
    throw new IllegalArgumentException(
        "invalid tls '%s': use acme, internal, passthrough or off, or give certificate=SECRET"
            .formatted(UserText.oneLine(value)));
  }

  /// As it is written after `tls=`; empty for the default.
  public static String name(RouteTls tls) {
    return tls == RouteTls.ROUTE_TLS_UNSPECIFIED || tls == RouteTls.UNRECOGNIZED
        ? ""
        : LetterCase.lower(tls.name().substring("ROUTE_TLS_".length()));
  }

  /// The short form with its options, which [#parse(String)] reads back.
  public static String format(Route route) {
    var text = new StringBuilder(Routes.address(route));
    text.append(route.hasRedirect() ? "" : ":" + route.getTargetPort());
    var redirect = route.getRedirect();
    add(text, route.hasRedirect(), "redirect=" + redirect.getTo());
    add(text, redirect.getStatus() != 0, "redirect-status=" + redirect.getStatus());
    add(text, route.getStripPrefix(), "strip-prefix");
    var hasSecret = !route.getCertificateSecret().isEmpty();
    add(text, !hasSecret && route.getTlsValue() != 0, "tls=" + name(route.getTls()));
    add(text, hasSecret, "certificate=" + route.getCertificateSecret());
    add(text, route.getAllowHttp(), "allow-http");
    add(text, route.getH2C(), "h2c");
    var cookie = route.getStickyCookie();
    add(text, !cookie.isEmpty(), cookie.equals(STICKY_COOKIE) ? "sticky" : "sticky=" + cookie);
    add(text, route.getMaxBodyBytes() != 0, "max-body=" + size(route.getMaxBodyBytes()));
    add(text, route.getMaxRate() != 0, "max-rate=" + route.getMaxRate());
    add(text, route.hasResponseTimeout(), "response-timeout=" + time(route.getResponseTimeout()));
    add(text, route.hasIdleTimeout(), "idle-timeout=" + time(route.getIdleTimeout()));
    route.getAllowList().forEach(clients -> add(text, true, "allow=" + clients));
    add(text, !route.getBasicAuthSecret().isEmpty(), "basic-auth=" + route.getBasicAuthSecret());
    add(text, route.getAccessLog(), "access-log");
    add(text, route.getNoRequestLog(), "access-log=false");
    addHeaders(text, "request-header=", route.getRequestHeadersList());
    addHeaders(text, "response-header=", route.getResponseHeadersList());
    var age = route.getHsts();
    add(text, route.hasHsts(), age.equals(HSTS) ? "hsts" : "hsts=" + time(age));
    for (var origin : route.getCorsList()) {
      add(text, true, origin.equals(Routes.CORS_ANY) ? "cors" : "cors=" + origin);
    }
    var page = route.getMaintenance().getPageSecret();
    add(text, route.hasMaintenance(), page.isEmpty() ? "maintenance" : "maintenance=" + page);
    var exempt = route.getMaintenance().getAllowList();
    exempt.forEach(clients -> add(text, true, "maintenance-allow=" + clients));
    var auth = route.getForwardAuth();
    add(text, route.hasForwardAuth(), "forward-auth=" + auth.getAddress());
    auth.getHeadersList().forEach(name -> add(text, true, "auth-header=" + name));
    add(text, !auth.getSignIn().isEmpty(), "auth-sign-in=" + auth.getSignIn());
    add(text, route.getHttps(), "https");
    add(text, route.getCompress(), "compress");
    add(text, route.getPreferLocal(), "prefer-local");
    add(text, !route.getUserHeader().isEmpty(), "user-header=" + route.getUserHeader());
    add(text, route.getAddSlash(), "add-slash");
    return text.toString();
  }

  private static void addHeaders(StringBuilder text, String key, List<RouteHeader> headers) {
    headers.forEach(header -> add(text, true, key + header.getName() + ":" + header.getValue()));
  }

  private static void add(StringBuilder text, boolean isSet, String option) {
    if (isSet) {
      text.append(',').append(CommaFields.quoted(option));
    }
  }

  private static String size(long bytes) {
    var power = Math.min(Long.numberOfTrailingZeros(bytes) / 10, 3);
    return (bytes >> (10 * power)) + List.of("", "k", "m", "g").get(power);
  }

  private static String time(com.google.protobuf.Duration time) {
    return GoDuration.format(TimeUnit.NANOSECONDS.convert(Times.duration(time)));
  }
}
