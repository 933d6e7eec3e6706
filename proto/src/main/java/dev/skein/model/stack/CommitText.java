package dev.skein.model.stack;

import dev.skein.proto.v1.GitCommit;
import java.util.List;
import java.util.stream.Collectors;

/// Formats the Git commits of deployments.
public final class CommitText {
  /// The warning for a deployment with a message, while a manager runs release 0.9.0.
  public static final String MESSAGE_NOT_RECORDED =
      "the message is not recorded, because the cluster runs an older release: upgrade it with"
          + " \"skein swarm upgrade\"";

  private static final int SHORT_ID_DIGITS = 8;

  private CommitText() {}

  /// Returns `3f2a9c1d` or `3f2a9c1d-dirty`, or an empty string if the commit is unknown.
  public static String shortId(GitCommit commit) {
    var id = commit.getId();
    return id.substring(0, Math.min(id.length(), SHORT_ID_DIGITS))
        + (commit.getDirty() ? "-dirty" : "");
  }

  /// Returns for example `3f2a9c1d (Fix the cart)`, or `unknown`.
  public static String withSubject(GitCommit commit) {
    if (commit.getId().isEmpty()) {
      return "unknown";
    }
    return shortId(commit)
        + (commit.getSubject().isEmpty() ? "" : " (" + commit.getSubject() + ")");
  }

  /// Returns for example `3f2a9c1d,unknown`.
  public static String shortIds(List<GitCommit> commits) {
    return commits.stream()
        .map(commit -> commit.getId().isEmpty() ? "unknown" : shortId(commit))
        .collect(Collectors.joining(","));
  }
}
