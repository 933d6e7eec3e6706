package dev.skein.manager.backup.query;

import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import dev.skein.proto.v1.Token;
import dev.skein.proto.v1.TokenKind;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.Tokens;
import java.util.ArrayList;
import java.util.List;

/// A backup, or a manager that has missed changes, may hold tokens that were revoked since. Pure.
public final class RestoredTokens {
  private RestoredTokens() {}

  /// Returns the changes that end all logins of people, who can log in again. API tokens are
  /// suspended instead, so that programs can keep theirs.
  ///
  /// @param revokes whether API tokens end too
  public static List<Change> changes(ClusterState state, boolean revokes) {
    var changes = new ArrayList<Change>();
    // Before that level, the cluster can still return to a release that can't read the field.
    var suspends = FeatureLevels.level(state.cluster()) >= Feature.FEATURE_SAFE_DEFAULTS_VALUE;
    for (var token : state.objects(Kinds.TOKEN).values()) {
      if (revokes || token.getKind() != TokenKind.TOKEN_KIND_API || token.getFromLogin()) {
        changes.add(ChangeSets.remove(Kinds.TOKEN, token.getId()));
      } else {
        var marked = token.toBuilder().setUnconfirmed(true).setSuspended(suspends);
        changes.add(ChangeSets.update(Kinds.TOKEN, marked.build()));
      }
    }
    return changes;
  }

  /// Finds the problem that lasts until each marked token is confirmed, removed or expired.
  public static List<Problem> problems(Observation seen) {
    var marked =
        seen.state().objects(Kinds.TOKEN).values().stream()
            .filter(token -> token.getUnconfirmed() && !Tokens.isExpired(token, seen.now()))
            .toList();
    var users = marked.stream().map(Token::getUser).distinct().sorted().toList();
    if (users.isEmpty()) {
      return List.of();
    }
    var cause =
        "The cluster has returned to an earlier state, which may lack revocations, and %s. These users have unconfirmed tokens: %s."
            .formatted(
                marked.stream().allMatch(Token::getSuspended)
                    ? "refuses its API tokens until they are confirmed"
                    : "still accepts the API tokens that 0.9.0 has marked",
                String.join(", ", users));
    var repair =
        "Check \"skein user ls\" and \"skein token ls\". Revoke tokens with \"skein token rm\", and"
            + " keep the others with \"skein token confirm\".";
    var type = ProblemType.PROBLEM_TYPE_TOKENS_UNCONFIRMED;
    return List.of(Problems.degraded(type, "cluster", "tokens", cause, repair).build());
  }
}
