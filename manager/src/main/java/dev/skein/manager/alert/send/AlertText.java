package dev.skein.manager.alert.send;

import dev.skein.common.text.UserText;
import dev.skein.common.time.GoDuration;
import dev.skein.common.time.Times;
import dev.skein.model.image.OutdatedImageText;
import dev.skein.proto.v1.AlertMessage;
import dev.skein.proto.v1.Condition;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import java.time.Duration;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/// A message as plain text for people: a title, and a paragraph for each cause and each recovery.
final class AlertText {
  private static final int FOLLOWERS_SHOWN = 8;
  private static final int FAILED_DEPLOYMENTS_SHOWN = 2;
  private static final int NAME_CHARACTERS_MAX = 80;
  private static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("uuuu-MM-dd HH:mm 'UTC'", Locale.ROOT).withZone(ZoneOffset.UTC);

  /// @param problems how many problems it tells of
  private record Paragraph(String text, int problems) {}

  private final AlertMessage message;

  /// Each cause, with the problems that follow from it.
  private final Map<Problem, List<Problem>> causes;

  /// The same for the problems that have ended.
  private final Map<Problem, List<Problem>> recoveries;

  AlertText(AlertMessage message) {
    this.message = message;
    causes = groupByCause(message.getProblemsList());
    recoveries = groupByCause(message.getRecoveredList());
  }

  private static Map<Problem, List<Problem>> groupByCause(List<Problem> problems) {
    var groups = new LinkedHashMap<Problem, List<Problem>>();
    var byId = new LinkedHashMap<String, Problem>();
    problems.forEach(problem -> byId.put(problem.getId(), problem));
    for (var problem : byId.values()) {
      var cause = problem;
      for (var steps = 0; steps < byId.size(); steps++) {
        cause = byId.getOrDefault(cause.getCausedBy(), cause);
      }
      var followers = groups.computeIfAbsent(cause, _ -> new ArrayList<>());
      if (!cause.equals(problem)) {
        followers.add(problem);
      }
    }
    return groups;
  }

  /// Returns one line that names the cluster and the first problem.
  String title() {
    var parts = new ArrayList<String>();
    if (!causes.isEmpty()) {
      parts.add(ids(List.copyOf(causes.keySet()), 1));
    }
    if (message.getRecoveredCount() > 0) {
      parts.add(ids(List.copyOf(recoveries.keySet()), 1) + " ended");
    }
    if (message.hasOutdatedImages()) {
      var rows = message.getOutdatedImages().getServicesList();
      var found = rows.stream().anyMatch(OutdatedImageText::hasUpdate);
      parts.add(found ? "outdated images" : "images could not be checked for updates");
    }
    if (parts.isEmpty()) {
      parts.add(name(AnnouncementText.title(message.getDeploymentsList())));
    }
    var news = message.getTest() ? "test" : String.join("; ", parts);
    return "Skein %s: %s".formatted(name(message.getCluster()), news);
  }

  /// Returns as many paragraphs as fit, and says how many problems were left out.
  ///
  /// @param fits must accept a short text
  String body(Predicate<String> fits) {
    var deployments = message.getDeploymentsList();
    if (deployments.isEmpty()) {
      return problemsAndImages(fits);
    }
    // Each deployment keeps its headline, because no later message repeats it.
    var headlines = AnnouncementText.body(deployments, 0);
    var others = problemsAndImages(text -> fits.test(text + "\n\n" + headlines));
    var start = others.isEmpty() ? "" : others + "\n\n";
    var detailed = deployments.size();
    while (detailed > 0 && !fits.test(start + AnnouncementText.body(deployments, detailed))) {
      detailed--;
    }
    return start + AnnouncementText.body(deployments, detailed);
  }

  private String problemsAndImages(Predicate<String> fits) {
    if (!message.hasOutdatedImages()) {
      return problems(fits);
    }
    // Problems matter more, so the images get only the space that is left.
    var problems = problems(text -> fits.test(text + "\n\n" + images(0)));
    var start = problems.isEmpty() ? "" : problems + "\n\n";
    var shown = message.getOutdatedImages().getServicesCount();
    while (shown > 0 && !fits.test(start + images(shown))) {
      shown--;
    }
    return start + images(shown);
  }

  private String problems(Predicate<String> fits) {
    var paragraphs = paragraphs();
    var leftOut = message.getOmitted();
    while (paragraphs.size() > 1 && !fits.test(joined(paragraphs, leftOut))) {
      leftOut += paragraphs.removeLast().problems();
    }
    while (!fits.test(joined(paragraphs, leftOut))) {
      var text = paragraphs.removeLast().text();
      paragraphs.add(
          new Paragraph(UserText.shortened(text, text.codePointCount(0, text.length()) - 20), 1));
    }
    return joined(paragraphs, leftOut);
  }

  /// The first outdated images, and the number of the others.
  private String images(int shown) {
    var list = message.getOutdatedImages();
    var lines = new ArrayList<>(List.of("Weekly check for image updates (nothing was deployed):"));
    for (var row : list.getServicesList().subList(0, shown)) {
      lines.add(UserText.oneLine(OutdatedImageText.line(row)));
    }
    var others = list.getOmitted() + list.getServicesCount() - shown;
    if (others > 0) {
      lines.add("%d more, which \"skein image outdated\" lists.".formatted(others));
    }
    return String.join("\n", lines);
  }

  private static String joined(List<Paragraph> paragraphs, int leftOut) {
    var text = paragraphs.stream().map(Paragraph::text).collect(Collectors.joining("\n\n"));
    return leftOut == 0
        ? text
        : "%s\n\nThis message leaves out %d more. \"skein alert ls\" lists all present problems."
            .formatted(text, leftOut);
  }

  private List<Paragraph> paragraphs() {
    var paragraphs = new ArrayList<Paragraph>();
    if (message.getTest()) {
      paragraphs.add(new Paragraph("This is a test. The cluster's problems will arrive here.", 0));
    }
    causes.forEach((cause, followers) ->
        paragraphs.add(new Paragraph(begun(cause, followers), 1 + followers.size())));
    recoveries.forEach((cause, followers) ->
        paragraphs.add(new Paragraph(ended(cause, followers), 1 + followers.size())));
    return paragraphs;
  }

  private static String begun(Problem problem, List<Problem> followers) {
    var lines = new ArrayList<String>();
    lines.add(
        (problem.getCondition() == Condition.CONDITION_FAILING ? "Failing: " : "Degraded: ")
            + UserText.oneLine(problem.getId())
            + (problem.hasSince()
                ? ", since " + TIME.format(Times.instant(problem.getSince()))
                : ""));
    lines.add(UserText.oneLine(problem.getCause()));
    lines.add(UserText.oneLine(problem.getRepair()));
    if (!followers.isEmpty()) {
      lines.add("It also causes " + ids(followers, FOLLOWERS_SHOWN) + ".");
    }
    // A deployment usually fails because a service does, and only its own cause names the commit.
    followers.stream()
        .filter(follower -> follower.getType() == ProblemType.PROBLEM_TYPE_DEPLOYMENT_FAILED)
        .limit(FAILED_DEPLOYMENTS_SHOWN)
        .forEach(follower -> lines.add(UserText.oneLine(follower.getCause())));
    lines.removeIf(String::isEmpty);
    return String.join("\n", lines);
  }

  private String ended(Problem problem, List<Problem> followers) {
    var text = "Ended: " + UserText.oneLine(problem.getId());
    if (problem.hasSince()) {
      var end = problem.hasUntil() ? problem.getUntil() : message.getTime();
      text += ", after " + length(end.getSeconds() - problem.getSince().getSeconds());
    }
    if (!problem.getCause().isEmpty()) {
      text += "\nThe problem was: " + UserText.oneLine(problem.getCause());
    }
    return followers.isEmpty()
        ? text
        : text + "\nAlso ended: " + ids(followers, FOLLOWERS_SHOWN) + ".";
  }

  private static String length(long seconds) {
    var length = Duration.ofSeconds(Math.max(0, seconds));
    return length.toDays() >= 2 ? length.toDays() + " days" : GoDuration.format(length.toNanos());
  }

  private static String ids(List<Problem> problems, int shownMax) {
    return UserText.some(
        problems.stream().map(problem -> name(problem.getId())).toList(), shownMax);
  }

  private static String name(String name) {
    return UserText.shortened(UserText.oneLine(name), NAME_CHARACTERS_MAX);
  }
}
