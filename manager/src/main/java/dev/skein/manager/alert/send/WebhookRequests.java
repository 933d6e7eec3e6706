package dev.skein.manager.alert.send;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import dev.skein.common.time.Times;
import dev.skein.manager.problem.state.Problems;
import dev.skein.proto.v1.AlertMessage;
import dev.skein.proto.v1.Condition;
import dev.skein.proto.v1.DeploymentAnnouncement;
import dev.skein.proto.v1.OutdatedImage;
import dev.skein.proto.v1.Problem;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Writes a message as the HTTP request that its receiver documents. In each format, users' text
/// can't become markup, a link, a mention or a header.
final class WebhookRequests {
  private static final int SLACK_SECTION_CHARACTERS = 3_000;
  private static final int DISCORD_CHARACTERS = 2_000;
  private static final int DISCORD_SUPPRESS_EMBEDS = 1 << 2;
  private static final int TELEGRAM_CHARACTERS = 4_096;

  /// ntfy takes a body of this size for an attachment.
  private static final int NTFY_BYTES = 4_096;

  private static final Gson JSON = new GsonBuilder().disableHtmlEscaping().create();

  private WebhookRequests() {}

  static HttpRequest of(ChannelAddress address, AlertMessage message) {
    return of(address, address.options(), message);
  }

  /// The request for another chat of the same Telegram bot.
  static HttpRequest toChat(String id, ChannelAddress address, AlertMessage message) {
    var options = new LinkedHashMap<>(address.options());
    options.put("chat_id", id);
    return of(address, options, message);
  }

  private static HttpRequest of(
      ChannelAddress address, Map<String, String> options, AlertMessage message) {
    var uri = address.uri();
    var text = new AlertText(message);
    var request =
        switch (address.format()) {
          case ALERT_FORMAT_JSON -> post(uri, json(message));
          case ALERT_FORMAT_SLACK -> post(uri, slack(text));
          // Without `wait`, Discord also confirms a message that it drops.
          case ALERT_FORMAT_DISCORD -> post(with(uri, "wait=true"), discord(text));
          case ALERT_FORMAT_TELEGRAM -> post(uri, telegram(text, options));
          case ALERT_FORMAT_NTFY -> ntfy(uri, text, message);
          case ALERT_FORMAT_HEARTBEAT -> HttpRequest.newBuilder(uri);
          case ALERT_FORMAT_MAIL, ALERT_FORMAT_UNSPECIFIED, UNRECOGNIZED ->
              throw new IllegalArgumentException("no format of HTTP: " + address.format());
        };
    var login = address.login();
    if (login != null) {
      var pair = (login.contains(":") ? login : login + ":").getBytes(UTF_8);
      request.header("Authorization", "Basic " + Base64.getEncoder().encodeToString(pair));
    }
    return request.header("User-Agent", "skein").build();
  }

  private static HttpRequest.Builder post(URI uri, Map<String, ?> body) {
    return HttpRequest.newBuilder(uri)
        .header("Content-Type", "application/json")
        .POST(BodyPublishers.ofString(JSON.toJson(body)));
  }

  private static URI with(URI uri, String query) {
    return URI.create(uri + (uri.getRawQuery() == null ? "?" : "&") + query);
  }

  /// Writes the message as the API would, whose writer this module can't use.
  private static Map<String, ?> json(AlertMessage message) {
    var json = new LinkedHashMap<String, Object>();
    json.put("ID", message.getId());
    json.put("Cluster", message.getCluster());
    json.put("Time", Times.instant(message.getTime()).toString());
    json.put("Problems", message.getProblemsList().stream().map(WebhookRequests::json).toList());
    json.put("Recovered", message.getRecoveredList().stream().map(WebhookRequests::json).toList());
    json.put("Omitted", message.getOmitted());
    json.put("Test", message.getTest());
    if (message.hasOutdatedImages()) {
      var list = message.getOutdatedImages();
      var images = new LinkedHashMap<String, Object>();
      images.put("Services", list.getServicesList().stream().map(WebhookRequests::json).toList());
      images.put("UpToDate", list.getUpToDate());
      images.put("Omitted", list.getOmitted());
      json.put("OutdatedImages", images);
    }
    if (message.getDeploymentsCount() > 0) {
      json.put(
          "Deployments", message.getDeploymentsList().stream().map(WebhookRequests::json).toList());
    }
    return json;
  }

  private static Map<String, ?> json(DeploymentAnnouncement deployment) {
    var json = new LinkedHashMap<String, Object>();
    json.put("Stack", deployment.getStack());
    json.put("Revision", deployment.getRevision());
    json.put("Result", AnnouncementText.resultWords(deployment).replace(' ', '-'));
    json.put("User", deployment.getUser());
    if (deployment.hasCommit()) {
      var commit = new LinkedHashMap<String, Object>();
      commit.put("ID", deployment.getCommit().getId());
      commit.put("Subject", deployment.getCommit().getSubject());
      commit.put("Dirty", deployment.getCommit().getDirty());
      json.put("Commit", commit);
    }
    json.put("UserMessage", deployment.getUserMessage());
    json.put("Detail", deployment.getDetail());
    json.put("Restores", deployment.getRestores());
    return json;
  }

  private static Map<String, ?> json(OutdatedImage row) {
    var json = new LinkedHashMap<String, Object>();
    json.put("Service", row.getService());
    json.put("Image", row.getImage());
    json.put("MovedTo", row.getMovedTo());
    json.put("Newer", row.getNewer());
    json.put("NewerMajor", row.getNewerMajor());
    json.put("Unchecked", row.getUnchecked());
    json.put("Failed", row.getFailed());
    return json;
  }

  /// Gson leaves out the times that are null.
  private static Map<String, @Nullable String> json(Problem problem) {
    var json = new LinkedHashMap<String, @Nullable String>();
    json.put("ID", problem.getId());
    json.put("Type", Problems.word(problem.getType()));
    json.put("Kind", problem.getKind());
    json.put("Name", problem.getName());
    json.put("Condition", isFailing(problem) ? "failing" : "degraded");
    json.put("Cause", problem.getCause());
    json.put("Repair", problem.getRepair());
    json.put("Text", problem.getText());
    json.put("Since", problem.hasSince() ? Times.instant(problem.getSince()).toString() : null);
    json.put("Until", problem.hasUntil() ? Times.instant(problem.getUntil()).toString() : null);
    json.put("CausedBy", problem.getCausedBy());
    json.put("Service", problem.getService());
    return json;
  }

  private static boolean isFailing(Problem problem) {
    return problem.getCondition() == Condition.CONDITION_FAILING;
  }

  /// Webhooks find links in `text` whatever its options, so that is only the notification's line.
  private static Map<String, ?> slack(AlertText text) {
    var title = slackEscaped(text.title());
    var body = text.body(each -> slackEscaped(each).length() <= SLACK_SECTION_CHARACTERS);
    var blocks = List.of(slackSection(title), slackSection(slackEscaped(body)));
    return Map.of("text", title, "mrkdwn", false, "unfurl_links", false, "blocks", blocks);
  }

  private static Map<String, ?> slackSection(String text) {
    return Map.of(
        "type", "section", "text", Map.of("type", "plain_text", "text", text, "emoji", false));
  }

  private static String slackEscaped(String text) {
    return text.replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;");
  }

  private static Map<String, ?> discord(AlertText text) {
    var title = "**" + discordEscaped(text.title()) + "**\n";
    var body = text.body(each -> (title + discordEscaped(each)).length() <= DISCORD_CHARACTERS);
    return Map.of(
        "content",
        title + discordEscaped(body),
        "allowed_mentions",
        Map.of("parse", List.of()),
        "flags",
        DISCORD_SUPPRESS_EMBEDS);
  }

  /// Escapes markdown, the colons of links and emoji, and the marks of lists at a line's start.
  private static String discordEscaped(String text) {
    return text.replaceAll(
        "(?m)[\\\\*_~`|<>\\[\\]#@]|:(?! )|(?<=^ {0,9})-|(?<=^ {0,9}\\d{1,9})\\.", "\\\\$0");
  }

  /// Telegram finds links, mentions and commands in plain text too, but not in preformatted text.
  private static Map<String, ?> telegram(AlertText text, Map<String, String> options) {
    var title = text.title() + "\n\n";
    var whole = title + text.body(each -> (title + each).length() <= TELEGRAM_CHARACTERS);
    var json = new LinkedHashMap<String, Object>(options);
    json.put("text", whole);
    json.put("entities", List.of(Map.of("type", "pre", "offset", 0, "length", whole.length())));
    json.put("link_preview_options", Map.of("is_disabled", true));
    return json;
  }

  /// The title travels in the query, where any character can be encoded. ntfy takes the first value
  /// of an option, so the channel's own URL decides.
  private static HttpRequest.Builder ntfy(URI uri, AlertText text, AlertMessage message) {
    var isUrgent = message.getProblemsList().stream().anyMatch(WebhookRequests::isFailing);
    var query =
        "title=%s&priority=%s"
            .formatted(URLEncoder.encode(text.title(), UTF_8), isUrgent ? "high" : "default");
    return HttpRequest.newBuilder(with(uri, query))
        .header("Content-Type", "text/plain; charset=utf-8")
        .POST(BodyPublishers.ofString(text.body(each -> each.getBytes(UTF_8).length < NTFY_BYTES)));
  }
}
