package dev.skein.api.operation;

import static dev.skein.api.operation.AuditResult.BEGUN;
import static dev.skein.api.operation.AuditResult.DONE;
import static dev.skein.api.operation.AuditResult.NO_RESULT;
import static dev.skein.api.operation.AuditResult.failed;

import dev.skein.proto.v1.AlertTestResults;
import dev.skein.proto.v1.ComposeResult;
import dev.skein.proto.v1.Consolidation;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.RearrangeResponse;
import dev.skein.proto.v1.RebootResponse;
import dev.skein.proto.v1.RenewRouteResponse;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.RunStatus;
import dev.skein.proto.v1.StackServiceState;
import dev.skein.proto.v1.StackServiceStatus;
import dev.skein.proto.v1.StopStartResponse;
import dev.skein.proto.v1.Upgrade;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobCode;
import dev.skein.proto.v1.VolumeJobList;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// What a response with a successful status says about the work that the request asked for. The
/// work may have failed, or may only have begun. Pure.
///
/// @param result the result at the time of the response
/// @param progress finds the current result in the cluster state, or [AuditResult#NO_RESULT] if the
///   state lacks the work. Null if there is nothing to follow.
record RequestedWork(AuditResult result, @Nullable Function<ClusterState, AuditResult> progress) {

  /// Reads a handler's response.
  ///
  /// @param stack the stack that a revision in the response belongs to
  static RequestedWork of(Object response, String stack) {
    return switch (response) {
      case VolumeJobList list -> ofJobs(list);
      case ComposeResult read when read.getErrorsCount() > 0 ->
          known(AuditResult.refused("invalid"));
      case ComposeResult read -> ofRevision(stack, read.getRevision());
      case DeployStackResponse deployed -> ofRevision(stack, deployed.getRevision());
      case RearrangeResponse moves -> ofRearrangement(moves.getId());
      case Consolidation moves -> ofRearrangement(moves.getId());
      case RebootResponse reboot -> ofReboot(reboot.getReboot().getId());
      case Upgrade upgrade -> ofUpgrade(upgrade.getId());
      case StopStartResponse steps -> known(resultOfSteps(steps));
      case RunStatus _, RenewRouteResponse _ -> known(BEGUN);
      case AlertTestResults test
          when test.getResultsList().stream().anyMatch(each -> !each.getError().isEmpty()) ->
          known(failed("not sent"));
      case Repository checked when !checked.getCheckError().isEmpty() ->
          known(failed("check failed"));
      default -> known(DONE);
    };
  }

  static RequestedWork known(AuditResult result) {
    return new RequestedWork(result, null);
  }

  private static RequestedWork running(Function<ClusterState, AuditResult> progress) {
    return new RequestedWork(BEGUN, progress);
  }

  /// The jobs of one request end with the last of them, and fail if any of them has failed.
  private static RequestedWork ofJobs(VolumeJobList list) {
    var success = list.getProblemsCount() > 0 ? failed("incomplete") : DONE;
    if (list.getJobsCount() == 0) {
      return known(list.hasReplacement() ? BEGUN : success);
    }
    var ids = list.getJobsList().stream().map(each -> each.getJob().getId()).toList();
    return running(state -> {
      var jobs = state.objects(Kinds.VOLUME_JOB);
      var results = ids.stream().map(id -> resultOfJob(jobs.get(id))).toList();
      return results.contains(BEGUN)
          ? BEGUN
          : results.stream().filter(each -> !each.equals(DONE)).findFirst().orElse(success);
    });
  }

  private static AuditResult resultOfJob(@Nullable VolumeJob job) {
    if (job == null) {
      return NO_RESULT;
    }
    var isCancelled = job.getMessageCode() == VolumeJobCode.VOLUME_JOB_CODE_CANCELLED;
    return switch (job.getPhase()) {
      case VOLUME_JOB_PHASE_DONE -> DONE;
      case VOLUME_JOB_PHASE_FAILED -> failed(isCancelled ? "cancelled" : "job failed");
      default -> BEGUN;
    };
  }

  /// A removal, or an edit outside a stack, makes no revision.
  private static RequestedWork ofRevision(String name, long number) {
    return number == 0 ? known(DONE) : running(state -> resultOfRevision(state, name, number));
  }

  private static AuditResult resultOfRevision(ClusterState state, String name, long number) {
    var stack = state.byName(Kinds.STACK, name);
    if (stack == null) {
      return NO_RESULT;
    }
    return stack.getRevisionsList().stream()
        .filter(revision -> revision.getNumber() == number)
        .map(revision ->
            switch (revision.getState()) {
              case DEPLOYMENT_STATE_DEPLOYED -> DONE;
              case DEPLOYMENT_STATE_FAILED -> failed("deployment failed");
              case DEPLOYMENT_STATE_SUPERSEDED -> failed("superseded");
              default -> BEGUN;
            })
        .findFirst()
        .orElse(NO_RESULT);
  }

  /// The ID is empty if nothing has to move.
  private static RequestedWork ofRearrangement(String id) {
    if (id.isEmpty()) {
      return known(DONE);
    }
    return running(state -> {
      var current = state.clusterOrEmpty().getRearrangement();
      if (!current.getId().equals(id)) {
        return NO_RESULT;
      }
      return switch (current.getState()) {
        case REARRANGEMENT_STATE_COMPLETED -> DONE;
        case REARRANGEMENT_STATE_STOPPED -> failed("stopped");
        default -> BEGUN;
      };
    });
  }

  private static RequestedWork ofReboot(String id) {
    return running(state -> {
      var current = state.clusterOrEmpty().getReboot();
      if (!current.getId().equals(id)) {
        return NO_RESULT;
      }
      return switch (current.getState()) {
        case REBOOT_STATE_COMPLETED -> DONE;
        case REBOOT_STATE_STOPPED -> failed("stopped");
        case REBOOT_STATE_FAILED -> failed("reboot failed");
        default -> BEGUN;
      };
    });
  }

  private static RequestedWork ofUpgrade(String id) {
    return running(state -> {
      var current = state.clusterOrEmpty().getUpgrade();
      if (!current.getId().equals(id)) {
        return NO_RESULT;
      }
      return switch (current.getState()) {
        case UPGRADE_STATE_COMPLETED -> DONE;
        case UPGRADE_STATE_STOPPED -> failed("stopped");
        default -> BEGUN;
      };
    });
  }

  /// A client repeats its request until the services are done, so its last record has the result.
  private static AuditResult resultOfSteps(StopStartResponse steps) {
    var states = steps.getServicesList().stream().map(StackServiceStatus::getState).toList();
    if (states.contains(StackServiceState.STACK_SERVICE_STATE_FAILED)) {
      return failed("service failed");
    }
    var isDone = states.stream().allMatch(StackServiceState.STACK_SERVICE_STATE_DONE::equals);
    return isDone && !steps.getRestarts() ? DONE : BEGUN;
  }
}
