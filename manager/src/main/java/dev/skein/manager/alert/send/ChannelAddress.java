package dev.skein.manager.alert.send;

import static dev.skein.common.text.InputChecks.require;
import static dev.skein.proto.v1.AlertFormat.ALERT_FORMAT_DISCORD;
import static dev.skein.proto.v1.AlertFormat.ALERT_FORMAT_HEARTBEAT;
import static dev.skein.proto.v1.AlertFormat.ALERT_FORMAT_JSON;
import static dev.skein.proto.v1.AlertFormat.ALERT_FORMAT_MAIL;
import static dev.skein.proto.v1.AlertFormat.ALERT_FORMAT_NTFY;
import static dev.skein.proto.v1.AlertFormat.ALERT_FORMAT_SLACK;
import static dev.skein.proto.v1.AlertFormat.ALERT_FORMAT_TELEGRAM;
import static dev.skein.proto.v1.AlertFormat.ALERT_FORMAT_UNSPECIFIED;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.common.text.LetterCase;
import dev.skein.common.text.UserText;
import dev.skein.proto.v1.AlertFormat;
import java.net.URI;
import java.net.URISyntaxException;
import java.net.URLDecoder;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// The URL of a channel. It is a secret: no error and no `toString` shows more than [#receiver].
///
/// @param uri without the login, and with its scheme and host in lower case
/// @param login `USER:PASSWORD`, decoded; null for none
public record ChannelAddress(AlertFormat format, URI uri, @Nullable String login) {
  private static final int CHARACTERS_MAX = 2_048;

  /// A user's name often has an `@` of its own, so the login ends at the last one.
  private static final Pattern PARTS =
      Pattern.compile("(?i)(https?|smtps?)://(?:([^/?]*)@)?([^/?@]*)([/?].*)?");

  private static final String ENCODING = "in a password, write / ? # % as %2F %3F %23 %25";

  private static final Map<String, AlertFormat> KNOWN_HOSTS =
      Map.of(
          "hooks.slack.com", ALERT_FORMAT_SLACK,
          "discord.com", ALERT_FORMAT_DISCORD,
          "ptb.discord.com", ALERT_FORMAT_DISCORD,
          "canary.discord.com", ALERT_FORMAT_DISCORD,
          "discordapp.com", ALERT_FORMAT_DISCORD,
          "api.telegram.org", ALERT_FORMAT_TELEGRAM,
          "ntfy.sh", ALERT_FORMAT_NTFY,
          "hc-ping.com", ALERT_FORMAT_HEARTBEAT);

  /// Reads a URL as a user has pasted it.
  ///
  /// @param asked unspecified to infer the format
  /// @throws IllegalArgumentException with a reason that quotes nothing but a well-known host
  public static ChannelAddress parse(String pasted, AlertFormat asked) {
    var text = UserText.pasted(pasted);
    require(!text.isEmpty(), "it is empty");
    require(text.length() <= CHARACTERS_MAX, "it has more than " + CHARACTERS_MAX + " characters");
    require(
        text.matches("[^\\p{C}\\p{Z}]*"),
        "it has a space, a line break or an invisible character: give one URL, with %20 for a"
            + " space");
    var parts = PARTS.matcher(text);
    require(parts.matches(), "it must begin with https://, http://, smtp:// or smtps://");
    require(!text.contains("#"), "it has a #, which no receiver would get; " + ENCODING);
    var origin = LetterCase.lower(parts.group(1) + "://" + parts.group(3));
    var uri = uri(origin, parts.group(4) == null ? "" : parts.group(4));
    var login = parts.group(2) == null ? null : decoded(parts.group(2));
    var address = new ChannelAddress(format(uri, asked), uri, login);
    address.check();
    return address;
  }

  private static URI uri(String origin, String rest) {
    var problem = "its host or port is invalid; " + ENCODING;
    try {
      var server = new URI(origin).parseServerAuthority();
      require(
          server.getHost() != null && server.getPort() != 0 && server.getPort() < 65_536, problem);
      problem = "its path or query has a character that must be percent-encoded";
      return new URI(new URI(origin + rest).toASCIIString());
    } catch (URISyntaxException quotesTheUrl) {
      throw new IllegalArgumentException(problem);
    }
  }

  private static String decoded(String text) {
    require(!text.matches(".*%(?!\\p{XDigit}{2}).*"), "it has a stray %; " + ENCODING);
    // A plus sign is common in passwords and mail addresses, and means no space there.
    var decoded = URLDecoder.decode(text.replace("+", "%2B"), UTF_8);
    require(decoded.matches("[^\\p{C}\\uFFFD]*"), "it encodes a control character, or no UTF-8");
    return decoded;
  }

  private static AlertFormat format(URI uri, AlertFormat asked) {
    require(asked != AlertFormat.UNRECOGNIZED, "the leader does not know its format");
    var isMail = uri.getScheme().startsWith("smtp");
    var known = isMail ? ALERT_FORMAT_MAIL : KNOWN_HOSTS.get(uri.getHost());
    if (known == null) {
      require(asked != ALERT_FORMAT_MAIL, "the format mail needs smtp:// or smtps://");
      return asked == ALERT_FORMAT_UNSPECIFIED ? ALERT_FORMAT_JSON : asked;
    }
    var receiver = isMail ? "a mail server" : uri.getHost();
    require(
        asked == known || asked == ALERT_FORMAT_UNSPECIFIED,
        "%s takes the format %s, not %s".formatted(receiver, word(known), word(asked)));
    require(!uri.getScheme().equals("http"), receiver + " needs https://");
    return known;
  }

  private static String word(AlertFormat format) {
    return LetterCase.lower(format.name().substring("ALERT_FORMAT_".length()));
  }

  /// Catches the URLs that people copy in place of the right ones.
  private void check() {
    var path = uri.getRawPath();
    var isPublic = KNOWN_HOSTS.containsKey(uri.getHost());
    switch (format) {
      case ALERT_FORMAT_SLACK ->
          require(
              !isPublic || path.matches("/services/[^/]+/[^/]+/[^/]+"),
              "Slack needs an incoming webhook, https://hooks.slack.com/services/T…/B…/SECRET");
      case ALERT_FORMAT_DISCORD ->
          require(
              !isPublic || path.matches("/api(/v\\d+)?/webhooks/\\d+/[^/]+"),
              "Discord needs a webhook, https://discord.com/api/webhooks/ID/TOKEN");
      case ALERT_FORMAT_TELEGRAM ->
          require(
              path.matches(".*/bot\\d+:[^/]+/sendMessage")
                  && !options().getOrDefault("chat_id", "").isEmpty()
                  && Set.of("chat_id", "message_thread_id").containsAll(options().keySet()),
              "Telegram needs https://api.telegram.org/botTOKEN/sendMessage?chat_id=CHAT, and takes"
                  + " no other option but message_thread_id");
      case ALERT_FORMAT_NTFY ->
          require(
              path.matches(".*/[-_A-Za-z0-9]{1,64}"),
              "ntfy needs a topic of up to 64 letters, digits, - and _, as in"
                  + " https://ntfy.sh/TOPIC");
      case ALERT_FORMAT_MAIL -> {
        var _ = MailSettings.of(uri, login, options());
      }
      default -> {}
    }
  }

  /// Returns the decoded query.
  Map<String, String> options() {
    var options = new LinkedHashMap<String, String>();
    for (var pair : uri.getRawQuery() == null ? new String[0] : uri.getRawQuery().split("&", -1)) {
      var sides = (pair.contains("=") ? pair : pair + "=").split("=", 2);
      require(options.put(sides[0], decoded(sides[1])) == null, "it has an option twice");
    }
    return options;
  }

  /// Returns the scheme and the host, which may be shown.
  public String receiver() {
    return uri.getScheme() + "://" + uri.getHost();
  }

  @Override
  public String toString() {
    return receiver();
  }
}
