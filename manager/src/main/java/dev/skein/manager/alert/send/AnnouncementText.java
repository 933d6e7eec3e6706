package dev.skein.manager.alert.send;

import dev.skein.common.text.UserText;
import dev.skein.model.stack.CommitText;
import dev.skein.proto.v1.DeploymentAnnouncement;
import dev.skein.proto.v1.DeploymentResult;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;

/// Announcements of deployments as plain text.
final class AnnouncementText {
  private static final int USER_CHARACTERS_MAX = 40;

  private AnnouncementText() {}

  /// Returns for example `shop deployed, blog failed`.
  static String title(List<DeploymentAnnouncement> deployments) {
    var results =
        deployments.stream().map(each -> each.getStack() + " " + resultWords(each)).toList();
    return UserText.some(results, 2);
  }

  static String resultWords(DeploymentAnnouncement deployment) {
    return switch (deployment.getResult()) {
      case DEPLOYMENT_RESULT_FAILED -> "failed";
      case DEPLOYMENT_RESULT_ROLLED_BACK -> "rolled back";
      case DEPLOYMENT_RESULT_DEPLOYED, DEPLOYMENT_RESULT_UNSPECIFIED, UNRECOGNIZED -> "deployed";
    };
  }

  /// Returns a paragraph for each deployment.
  ///
  /// @param detailed how many of them have more than a headline
  static String body(List<DeploymentAnnouncement> deployments, int detailed) {
    var paragraphs = new ArrayList<String>();
    for (var deployment : deployments) {
      paragraphs.add(paragraphs.size() < detailed ? paragraph(deployment) : headline(deployment));
    }
    return String.join("\n\n", paragraphs);
  }

  private static String headline(DeploymentAnnouncement deployment) {
    var line =
        "Stack %s %s: revision %d"
            .formatted(deployment.getStack(), resultWords(deployment), deployment.getRevision());
    if (deployment.hasCommit()) {
      line += ", commit " + CommitText.shortId(deployment.getCommit());
    }
    var user = UserText.shortened(UserText.oneLine(deployment.getUser()), USER_CHARACTERS_MAX);
    return user.isEmpty() ? line : line + ", by " + user;
  }

  private static String paragraph(DeploymentAnnouncement deployment) {
    var lines = new ArrayList<>(List.of(headline(deployment)));
    addLine(lines, "Subject: ", deployment.getCommit().getSubject());
    addLine(lines, "Message: ", deployment.getUserMessage());
    var hasFailed = deployment.getResult() == DeploymentResult.DEPLOYMENT_RESULT_FAILED;
    addLine(lines, hasFailed ? "Cause: " : "Changes: ", deployment.getDetail());
    return lines.stream().map(UserText::oneLine).collect(Collectors.joining("\n"));
  }

  private static void addLine(List<String> lines, String label, String text) {
    if (!text.isEmpty()) {
      lines.add(label + text);
    }
  }
}
