package dev.skein.cli.command.stack;

import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.format.Listing;
import dev.skein.common.time.Times;
import dev.skein.model.stack.CommitText;
import dev.skein.proto.v1.Redeployment;
import dev.skein.proto.v1.RevisionSummary;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Collectors;

/// The rows and columns of `skein stack history`.
final class HistoryListing {
  private final Listing<RevisionSummary> listing = new Listing<>("Revision");
  private final List<RevisionSummary> rows = new ArrayList<>();

  private HistoryListing() {}

  /// @param isTable whether deployments that changed nothing get rows of their own. Programs read
  ///   the other formats, and expect one row for each revision.
  static Listing<RevisionSummary> of(
      List<RevisionSummary> revisions, boolean isTable, Instant now) {
    var history = new HistoryListing();
    for (var revision : revisions) {
      history.rows.add(revision);
      if (isTable) {
        revision.getRedeploymentsList().forEach(each -> history.rows.add(toRow(revision, each)));
      }
    }
    return history.withColumns(now).addAll(history.rows);
  }

  private Listing<RevisionSummary> withColumns(Instant now) {
    listing
        .column("Revision", RevisionSummary::getRevision)
        .column("Created", each -> HumanUnits.ago(each.getCreatedAt(), now))
        .field("CreatedAt", each -> Times.instant(each.getCreatedAt()).toString())
        .column("User", RevisionSummary::getUser)
        .column("State", each -> StackHistoryCommands.state(each.getState()))
        .field("Restores", RevisionSummary::getRestores)
        .field("CommitID", each -> each.getCommit().getId())
        .field("Redeployments", HistoryListing::describeRedeployments);
    addColumnIfUsed(
        "Checkpoint",
        each ->
            each.hasCheckpointExpiresAt()
                ? "until " + HumanUnits.time(each.getCheckpointExpiresAt())
                : "");
    addColumnIfUsed("Commit", each -> CommitText.shortId(each.getCommit()));
    addColumnIfUsed("Subject", each -> each.getCommit().getSubject());
    addColumnIfUsed("Note", RevisionSummary::getUserMessage);
    return listing.column("Message", RevisionSummary::getMessage);
  }

  private void addColumnIfUsed(String name, Function<RevisionSummary, String> value) {
    if (rows.stream().map(value).allMatch(String::isEmpty)) {
      listing.field(name, value);
    } else {
      listing.column(name, value);
    }
  }

  private static RevisionSummary toRow(RevisionSummary revision, Redeployment redeployment) {
    return RevisionSummary.newBuilder()
        .setRevision(revision.getRevision())
        .setState(revision.getState())
        .setCreatedAt(redeployment.getCreatedAt())
        .setUser(redeployment.getUser())
        .setCommit(redeployment.getCommit())
        .setUserMessage(redeployment.getUserMessage())
        .setMessage("no change")
        .build();
  }

  private static String describeRedeployments(RevisionSummary revision) {
    return revision.getRedeploymentsList().stream()
        .map(each -> (CommitText.shortId(each.getCommit()) + " " + each.getUserMessage()).strip())
        .collect(Collectors.joining("; "));
  }
}
