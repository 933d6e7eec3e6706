package dev.skein.overlay.dns;

import dev.skein.common.net.NumericAddress;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.stream.Stream;

/// The options in `resolv.conf` for clients of a [NameServer]. Pure.
public final class ResolverOptions {

  /// These make a resolver ask five times, 3 s apart, and so outlast the daemon's restart. That
  /// takes two timeouts: musl reads a line's first, as the time for all attempts; glibc and Go read
  /// the last, as the time for one.
  private static final List<String> PATIENCE = List.of("timeout:15", "timeout:3", "attempts:5");

  /// A service's name is asked as it is, before the search domains. musl then never uses those.
  private static final String SERVICES_FIRST = "ndots:0";

  private ResolverOptions() {}

  /// The file with one last line of options: its own, and ours where it has none of that name.
  ///
  /// @param addresses the task's; the network `bridge`, which has no names, gives a link-local one
  public static List<String> complete(List<String> file, List<String> addresses) {
    var lines = new ArrayList<String>();
    var chosen = new LinkedHashMap<String, String>();
    for (var line : file) {
      var words = line.replaceFirst("[#;].*", "").strip().split("\\s+", -1);
      if (words[0].equals("options")) {
        Stream.of(words).skip(1).forEach(option -> chosen.put(name(option), option));
      } else {
        lines.add(line);
      }
    }
    var hasNames =
        addresses.stream()
            .flatMap(address -> NumericAddress.parse(address).stream())
            .anyMatch(address -> !address.isLinkLocalAddress());
    var ours =
        Stream.concat(Stream.of(SERVICES_FIRST).filter(_ -> hasNames), PATIENCE.stream())
            .filter(option -> !chosen.containsKey(name(option)));
    lines.add(
        "options " + String.join(" ", Stream.concat(chosen.values().stream(), ours).toList()));
    return lines;
  }

  private static String name(String option) {
    return option.split(":", 2)[0];
  }
}
