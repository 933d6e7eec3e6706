package dev.skein.overlay.dns;

import java.util.List;
import java.util.stream.Stream;

/// The options in `resolv.conf` for clients of a [NameServer]. Pure.
public final class ResolverOptions {

  private ResolverOptions() {}

  /// The file's last line: the user's options, and ours where the user has chosen none.
  ///
  /// With `ndots:0` a service's name is asked as it is, before the search domains. The others make
  /// a resolver ask five times, 3 s apart, and so outlast the daemon's restart. That takes two
  /// timeouts: musl reads a line's first, as the time for all attempts; glibc and Go read the last,
  /// as the time for one.
  public static String line(List<String> chosen) {
    var ours =
        Stream.of("ndots:0", "timeout:15", "timeout:3", "attempts:5")
            .filter(
                option ->
                    chosen.stream().map(ResolverOptions::name).noneMatch(name(option)::equals));
    return "options " + String.join(" ", Stream.concat(chosen.stream(), ours).toList());
  }

  private static String name(String option) {
    return option.split(":", 2)[0];
  }
}
