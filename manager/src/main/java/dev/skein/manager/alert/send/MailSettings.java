package dev.skein.manager.alert.send;

import static dev.skein.common.text.InputChecks.require;

import dev.skein.common.net.NumericAddress;
import java.net.InetAddress;
import java.net.URI;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// What the URL of a mail channel says.
///
/// @param login `USER:PASSWORD`; null for none
record MailSettings(
    String host, int port, Tls tls, @Nullable String login, String from, List<String> to) {
  private static final int RECIPIENTS_MAX = 20;
  private static final String FORM =
      "smtp://USER:PASSWORD@HOST:PORT?from=ADDRESS&to=ADDRESS,ADDRESS";

  /// RFC 5321's mailbox, without quoted names and address literals.
  private static final Pattern MAILBOX =
      Pattern.compile(
          "(?!\\.|.*\\.[.@])[\\w.!#$%&'*+/=?^`{|}~-]{1,64}@(?!\\.)[a-zA-Z0-9.-]+(?<!\\.)");

  enum Tls {
    NONE,
    STARTTLS_IF_OFFERED,
    STARTTLS,
    IMPLICIT
  }

  /// @throws IllegalArgumentException with a reason that quotes nothing
  static MailSettings of(URI uri, @Nullable String login, Map<String, String> options) {
    require(
        uri.getRawPath().length() <= 1
            && Set.of("from", "to", "starttls").containsAll(options.keySet())
            && options.keySet().containsAll(Set.of("from", "to")),
        "mail needs " + FORM + ", in quotes for the shell; in a password, write / ? as %2F %3F");
    require(login == null || login.matches("[^:]+:.+"), "the login must be USER:PASSWORD");
    var from = options.getOrDefault("from", "");
    var to = List.of(options.getOrDefault("to", "").split(",", -1));
    require(MAILBOX.matcher(from).matches(), "from must be one address, such as skein@example.com");
    require(
        to.size() <= RECIPIENTS_MAX && to.stream().allMatch(MAILBOX.asMatchPredicate()),
        "to must be 1 to " + RECIPIENTS_MAX + " addresses, such as a@example.com,b@example.com");
    var host = uri.getHost().replaceAll("[\\[\\]]", "");
    var tls = tls(uri.getScheme(), host, login != null, options.get("starttls"));
    var usualPort = tls == Tls.IMPLICIT ? 465 : login != null ? 587 : 25;
    require(uri.getPort() != 465 || tls == Tls.IMPLICIT, "port 465 needs smtps://");
    require(
        tls != Tls.IMPLICIT || (uri.getPort() != 587 && uri.getPort() != 25),
        "the ports 25 and 587 need smtp://, which uses STARTTLS");
    return new MailSettings(
        host, uri.getPort() < 0 ? usualPort : uri.getPort(), tls, login, from, to);
  }

  @Override
  public String toString() {
    return host;
  }

  private static Tls tls(String scheme, String host, boolean hasLogin, @Nullable String startTls) {
    var isLoopback =
        host.equals("localhost")
            || NumericAddress.parse(host).filter(InetAddress::isLoopbackAddress).isPresent();
    if (scheme.equals("smtps")) {
      require(startTls == null, "smtps:// always uses TLS: leave out starttls");
      return Tls.IMPLICIT;
    }
    if (startTls != null) {
      require(startTls.equals("off"), "starttls can only be off");
      require(isLoopback || !hasLogin, "starttls=off would send the password in the clear");
      return Tls.NONE;
    }
    if (isLoopback) {
      // The machine's own mail server rarely has a certificate for this name.
      return hasLogin ? Tls.STARTTLS_IF_OFFERED : Tls.NONE;
    }
    return hasLogin ? Tls.STARTTLS : Tls.STARTTLS_IF_OFFERED;
  }
}
