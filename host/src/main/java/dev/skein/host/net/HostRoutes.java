package dev.skein.host.net;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import dev.skein.common.net.Cidr;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;

/// The networks that a host is connected to, or has routes to.
public final class HostRoutes {
  /// The names of all of Skein's links begin with this.
  private static final String OWN_LINKS = "sk";

  /// VPNs replace the default route by a few wide ones, such as `0.0.0.0/1`.
  private static final int PREFIX_MIN = 8;

  private HostRoutes() {}

  /// The networks of all routing tables, the widest first. Leaves out default routes, link-local
  /// networks and Skein's own links.
  public static List<Cidr> networks(Namespace host) throws IOException {
    var json = host.run("ip", "-json", "route", "show", "table", "all");
    try {
      return JsonParser.parseString(json.isBlank() ? "[]" : json).getAsJsonArray().asList().stream()
          .map(JsonElement::getAsJsonObject)
          .filter(route -> text(route, "type").matches("|unicast"))
          .filter(route -> !text(route, "dev").startsWith(OWN_LINKS))
          .map(route -> text(route, "dst"))
          // The others are `default` and the labels of MPLS.
          .filter(target -> target.contains(".") || target.contains(":"))
          .map(Cidr::parseAddressOrRange)
          .filter(each -> each.prefixLength() >= PREFIX_MIN)
          .filter(each -> !each.network().isLinkLocalAddress())
          .filter(each -> !each.network().isLoopbackAddress())
          .filter(each -> !each.network().isMulticastAddress())
          .distinct()
          .sorted(Comparator.comparingInt(Cidr::prefixLength).thenComparing(Cidr::toString))
          .toList();
    } catch (JsonParseException | IllegalArgumentException | IllegalStateException e) {
      throw new IOException("ip lists the routes in an unknown form: " + e.getMessage(), e);
    }
  }

  private static String text(JsonObject route, String name) {
    return route.has(name) ? route.get(name).getAsString() : "";
  }
}
