package dev.skein.manager.stack;

import static dev.skein.manager.rpc.Rejection.invalid;

import dev.skein.common.text.LetterCase;
import dev.skein.common.text.UserText;
import dev.skein.common.time.Times;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Commits;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.stack.CommitText;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.GitCommit;
import dev.skein.proto.v1.Redeployment;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackDefinition;
import dev.skein.proto.v1.StackDefinitionOrBuilder;
import dev.skein.proto.v1.StackRevision;
import dev.skein.proto.v1.StackService;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;

/// The Git commit and the message of a deployment, in the form in which they are stored. Both are
/// single lines without control characters, so that no reader has to escape them. Pure.
///
/// @param commit has no id if it is unknown
/// @param isMessageLost whether the request has a message that the managers can't store yet
record DeploymentSource(GitCommit commit, String message, boolean isMessageLost) {
  static final int SUBJECT_CHARACTERS_MAX = 120;
  static final int MESSAGE_CHARACTERS_MAX = 300;
  static final int REDEPLOYMENTS_KEPT = 5;

  private static final Pattern COMMIT_ID = Pattern.compile("[0-9a-fA-F]{7,64}");
  private static final Pattern WHITESPACE = Pattern.compile("\\s+");

  /// A long subject is shortened, because the user can't choose it at deployment time.
  static DeploymentSource of(ClusterState state, DeployStackRequest request) throws Rejection {
    var given = request.getCommit();
    if (given.getSerializedSize() > 0 && !COMMIT_ID.matcher(given.getId()).matches()) {
      throw invalid(
          "invalid commit ID '%s': send the commit's hash, as 7 to 64 hexadecimal digits",
          UserText.shortened(toOneLine(given.getId()), 70));
    }
    var message = toOneLine(request.getUserMessage());
    var length = message.codePointCount(0, message.length());
    if (length > MESSAGE_CHARACTERS_MAX) {
      throw invalid(
          "the deployment's message has %d characters: shorten it to %d",
          length, MESSAGE_CHARACTERS_MAX);
    }
    if (FeatureLevels.level(state.cluster()) < Feature.FEATURE_SAFE_DEFAULTS_VALUE) {
      return new DeploymentSource(GitCommit.getDefaultInstance(), "", !message.isEmpty());
    }
    var commit =
        GitCommit.newBuilder()
            .setId(LetterCase.lower(given.getId()))
            .setSubject(UserText.shortened(toOneLine(given.getSubject()), SUBJECT_CHARACTERS_MAX))
            .setDirty(given.getDirty());
    return new DeploymentSource(commit.build(), message, false);
  }

  private static String toOneLine(String text) {
    return UserText.oneLine(WHITESPACE.matcher(text).replaceAll(" ").strip());
  }

  private boolean hasCommit() {
    return !commit.getId().isEmpty();
  }

  /// Gives the commit to the services that the definition deploys.
  StackDefinition.Builder applyTo(StackDefinition.Builder definition) {
    var untouched = Set.copyOf(definition.getUntouchedList());
    for (var service : definition.getServicesBuilderList()) {
      if (!untouched.contains(service.getSpec().getName())) {
        setCommit(service, commit);
      }
    }
    return definition;
  }

  void applyTo(StackRevision.Builder revision) {
    setCommit(revision.setUserMessage(message), commit);
  }

  /// Confirms to the client what is recorded.
  void describe(ClusterState state, Stack stack, DeployStackResponse.Builder response) {
    describe(state, stack, commit, response.setUserMessage(message));
    if (isMessageLost) {
      response.addWarnings(CommitText.MESSAGE_NOT_RECORDED);
    }
  }

  /// Adds the commit that a request deploys, and those that the stack runs before it.
  static void describe(
      ClusterState state, Stack stack, GitCommit commit, DeployStackResponse.Builder response) {
    var services = Stacks.members(state, Kinds.SERVICE, stack.getSpec().getName()).values();
    response.addAllPreviousCommits(Commits.ofStack(state, stack, services));
    if (!commit.getId().isEmpty()) {
      response.setCommit(commit);
    }
  }

  /// Records a deployment that changes nothing in the latest revision. A revision of its own would
  /// push real ones out of the history, and a rollback would return to the same specs.
  ///
  /// @return the same stack if the history already ends with this commit and message
  Stack recordUnchanged(Stack stack, String user, Instant now) {
    var latest = Stacks.latest(stack);
    var kept = new ArrayList<>(latest.getRedeploymentsList());
    var lastMessage = kept.isEmpty() ? latest.getUserMessage() : kept.getLast().getUserMessage();
    if ((!hasCommit() || commit.equals(Commits.ofRevision(latest)))
        && (message.isEmpty() || message.equals(lastMessage))) {
      return stack;
    }
    // A pipeline that deploys every commit must not push the messages out.
    if (hasCommit()) {
      kept.removeIf(earlier -> earlier.getUserMessage().isEmpty());
    }
    var added = Redeployment.newBuilder().setCreatedAt(Times.timestamp(now)).setUser(user);
    if (hasCommit()) {
      added.setCommit(commit);
    }
    kept.add(added.setUserMessage(message).build());
    var newest = kept.subList(Math.max(0, kept.size() - REDEPLOYMENTS_KEPT), kept.size());
    return StackRevisions.withLatest(
        stack, latest.toBuilder().clearRedeployments().addAllRedeployments(newest));
  }

  /// Returns the change that gives the commit to the services that a deployment found unchanged.
  List<Change> updateDefinition(ClusterState state, Stack stack, StackDefinition requested) {
    var stored = Stacks.definition(state, Stacks.latest(stack));
    var untouched = Set.copyOf(requested.getUntouchedList());
    var updated = stored.toBuilder();
    for (var service : updated.getServicesBuilderList()) {
      if (hasCommit() && !untouched.contains(service.getSpec().getName())) {
        setCommit(service, commit);
      }
    }
    return updated.build().equals(stored)
        ? List.of()
        : List.of(ChangeSets.update(Kinds.STACK_DEFINITION, updated.build()));
  }

  /// Gives a revision that records the running services their commit, if all have the same.
  static void inheritCommit(
      Stack stack, StackDefinitionOrBuilder definition, StackRevision.Builder revision) {
    var commits =
        definition.getServicesList().stream().map(StackService::getCommit).distinct().toList();
    if (commits.size() == 1) {
      setCommit(revision, Commits.withSubject(stack, commits.getFirst()));
    }
  }

  /// An unknown commit stays unset, because managers of release 0.9.0 can't store the field.
  static StackRevision.Builder setCommit(StackRevision.Builder revision, GitCommit commit) {
    return commit.getId().isEmpty() ? revision.clearCommit() : revision.setCommit(commit);
  }

  static StackService.Builder setCommit(StackService.Builder service, GitCommit commit) {
    return commit.getId().isEmpty()
        ? service.clearCommit()
        : service.setCommit(commit.toBuilder().clearSubject());
  }
}
