package dev.skein.manager.route.traefik;

import dev.skein.common.text.LetterCase;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Restates the settings of a middleware as options of a route. What only the user knows, or what
/// may be a password, stands as a `<PLACEHOLDER>`.
final class TraefikMiddleware {
  /// These tune what another setting turns on, or ask for what routes do anyway.
  private static final Pattern NEEDLESS =
      Pattern.compile(
          "redirectscheme.*|buffering.(mem|maxresponse).*|ratelimit.burst|stripprefix.forceslash"
              + "|basicauth.(realm|removeheader)|forwardauth.(trust|maxresponse).*"
              + "|headers.(ssl.*|sts.*|forcests.*|addvary.*|hostsproxy.*)"
              + "|headers.accesscontrol(allow(credentials|headers|methods)|maxage)");

  private static final Map<String, String> HEADERS =
      Map.of(
          "headers.framedeny", "X-Frame-Options:DENY",
          "headers.contenttypenosniff", "X-Content-Type-Options:nosniff",
          "headers.browserxssfilter", "X-XSS-Protection:1; mode=block",
          "headers.customframeoptionsvalue", "X-Frame-Options:%s",
          "headers.contentsecuritypolicy", "Content-Security-Policy:%s",
          "headers.accesscontrolexposeheaders", "Access-Control-Expose-Headers:%s",
          "headers.referrerpolicy", "Referrer-Policy:%s",
          "headers.permissionspolicy", "Permissions-Policy:%s");

  private TraefikMiddleware() {}

  /// Returns null if no option does what the setting does.
  ///
  /// @param all the middleware's settings, with keys of any case
  /// @param path the route's
  static @Nullable List<String> options(String setting, Map<String, String> all, String path) {
    var key = LetterCase.lower(setting);
    var value = all.getOrDefault(setting, "").strip();
    var header = setting.substring(setting.lastIndexOf('.') + 1);
    if (HEADERS.containsKey(key)) {
      var option = "response-header=" + HEADERS.get(key).replace("%s", value);
      return value.equals("false") ? List.of() : List.of(option);
    } else if (key.startsWith("headers.customresponseheaders.")) {
      return List.of("response-header=" + header + ":" + value);
    } else if (key.startsWith("headers.customrequestheaders.")) {
      var isPublic = value.isEmpty() || key.contains(".x-forwarded-");
      return List.of("request-header=" + header + ":" + (isPublic ? value : "<VALUE>"));
    }
    return switch (key) {
      case "compress" -> List.of("compress");
      case "headers.stsseconds" -> List.of(hsts(value, all));
      case "headers.accesscontrolalloworiginlist" -> each("cors=", value);
      case "ipallowlist.sourcerange", "ipwhitelist.sourcerange" -> each("allow=", value);
      case "basicauth.users", "basicauth.usersfile" -> List.of("basic-auth=<SECRET>");
      case "buffering.maxrequestbodybytes" -> List.of("max-body=" + value);
      case "ratelimit.average" -> List.of("max-rate=" + value);
      case "forwardauth.address" ->
          List.of("forward-auth=" + value.replaceFirst("^\\w+://[^/]*", "<HOST>"));
      case "forwardauth.authresponseheaders" -> each("auth-header=", value);
      case "stripprefix.prefixes" ->
          each("", value).stream().anyMatch(List.of(path, path + "/")::contains)
              ? List.of("strip-prefix")
              : null;
      default -> NEEDLESS.matcher(key).matches() ? List.of() : null;
    };
  }

  private static String hsts(String seconds, Map<String, String> all) {
    var more =
        ("true".equals(all.get("headers.stsIncludeSubdomains")) ? "; includeSubDomains" : "")
            + ("true".equals(all.get("headers.stsPreload")) ? "; preload" : "");
    return more.isEmpty()
        ? "hsts=" + seconds + "s"
        : "response-header=Strict-Transport-Security:max-age=" + seconds + more;
  }

  /// The items of a list with commas, each after the prefix.
  static List<String> each(String prefix, String list) {
    return Arrays.stream(list.split(","))
        .filter(item -> !item.isBlank())
        .map(item -> prefix + item.strip())
        .toList();
  }
}
