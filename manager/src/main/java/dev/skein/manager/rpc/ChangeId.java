package dev.skein.manager.rpc;

import dev.skein.model.review.Consent;
import dev.skein.proto.v1.AlertsGrpc;
import dev.skein.proto.v1.ClusterVolumesGrpc;
import dev.skein.proto.v1.ControlGrpc;
import dev.skein.proto.v1.Receipt;
import dev.skein.proto.v1.TokensGrpc;
import dev.skein.proto.v1.VolumeBackupsGrpc;
import dev.skein.state.ClusterState;
import io.grpc.Context;
import io.grpc.Contexts;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
import io.grpc.StatusException;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The id that the daemon which took a request gives its change. The leader commits the id with the
/// change, so the daemon can repeat the request after a change of the leader, and it happens once.
///
/// @param firstSentAt for a repeated request, the index of the sender's state before the first
///   attempt; otherwise -1
/// @param isReplayed whether the method can answer from a receipt
public record ChangeId(String id, long firstSentAt, boolean isReplayed) {
  /// The id of the present call's change, if it has one.
  public static final Context.Key<ChangeId> CURRENT = Context.key("skein-change");

  /// `ID`, or `ID FIRST_SENT_AT`.
  static final Metadata.Key<String> HEADER =
      Metadata.Key.of("skein-change", Metadata.ASCII_STRING_MARSHALLER);

  private static final Pattern VALUE = Pattern.compile("([0-9a-z]{1,64})(?: (\\d{1,18}))?");

  /// The methods whose answers a receipt holds.
  private static final Set<String> REPLAYED =
      names(
          ControlGrpc.getCreateServiceMethod(),
          ControlGrpc.getUpdateServiceMethod(),
          ControlGrpc.getRemoveServiceMethod(),
          ControlGrpc.getUpdateNodeMethod(),
          ControlGrpc.getRemoveNodeMethod(),
          ControlGrpc.getUpdateClusterMethod(),
          ControlGrpc.getCreateObjectMethod(),
          ControlGrpc.getUpdateObjectMethod(),
          ControlGrpc.getRemoveObjectMethod(),
          ControlGrpc.getDeployStackMethod(),
          ControlGrpc.getRollbackStackMethod(),
          ControlGrpc.getEditServiceMethod(),
          ControlGrpc.getEditSecretMethod(),
          ControlGrpc.getRemoveStackMethod(),
          ControlGrpc.getStopStartMethod(),
          ControlGrpc.getCreateRunMethod(),
          ControlGrpc.getRenewRouteMethod(),
          ControlGrpc.getRearrangeMethod(),
          TokensGrpc.getRemoveMethod(),
          TokensGrpc.getConfirmMethod());

  /// The methods that change nothing but the state, and whose answers are secret or come from the
  /// nodes. They are repeated if the first attempt has done nothing.
  private static final Set<String> DONE_ONCE =
      names(
          AlertsGrpc.getAddChannelMethod(),
          AlertsGrpc.getMuteMethod(),
          AlertsGrpc.getUnmuteMethod(),
          TokensGrpc.getCreateMethod(),
          TokensGrpc.getCreateCodeMethod(),
          ClusterVolumesGrpc.getMoveMethod(),
          ClusterVolumesGrpc.getFailoverMethod(),
          ClusterVolumesGrpc.getMigrateMethod(),
          ClusterVolumesGrpc.getCancelJobMethod(),
          ClusterVolumesGrpc.getCheckpointMethod(),
          ClusterVolumesGrpc.getRevertMethod(),
          VolumeBackupsGrpc.getBackupMethod(),
          VolumeBackupsGrpc.getRestoreMethod());

  private static Set<String> names(MethodDescriptor<?, ?>... methods) {
    return Stream.of(methods)
        .map(MethodDescriptor::getFullMethodName)
        .collect(Collectors.toUnmodifiableSet());
  }

  /// Whether calls of the method get an id.
  static boolean isGiven(MethodDescriptor<?, ?> method) {
    return isReplayed(method) || DONE_ONCE.contains(method.getFullMethodName());
  }

  static boolean isReplayed(MethodDescriptor<?, ?> method) {
    return REPLAYED.contains(method.getFullMethodName());
  }

  /// Sets [#CURRENT] for the calls that have an id, and [Consent#CURRENT] for those with a consent.
  public static ServerInterceptor reading() {
    return new ServerInterceptor() {
      @Override
      public <Q, R> ServerCall.Listener<Q> interceptCall(
          ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
        var value = headers.get(HEADER);
        var parts = value == null ? null : VALUE.matcher(value);
        var context = Context.current();
        if (parts != null && parts.matches()) {
          var since = parts.group(2) == null ? -1 : Long.parseLong(parts.group(2));
          var id = new ChangeId(parts.group(1), since, isReplayed(call.getMethodDescriptor()));
          context = context.withValue(CURRENT, id);
        }
        var consent = headers.get(Consent.KEY);
        if (consent != null) {
          context = context.withValue(Consent.CURRENT, Consent.parse(consent));
        }
        return value == null && consent == null
            ? next.startCall(call, headers)
            : Contexts.interceptCall(context, call, headers, next);
      }
    };
  }

  /// Returns the change's receipt, or null if the change is not in the state.
  ///
  /// @throws StatusException if the caller can't be told what has become of the change
  public @Nullable Receipt receiptIn(ClusterState state) throws StatusException {
    var receipt = state.receipts().get(id);
    if (receipt != null && !isReplayed) {
      throw Status.UNKNOWN
          .withDescription("the change was made, but its answer was lost with the leader")
          .asException();
    }
    if (receipt == null && firstSentAt >= 0 && state.receipts().mayLackSince(firstSentAt)) {
      throw Status.UNKNOWN
          .withDescription(
              "the leader has changed, and no longer knows whether the change was made")
          .asException();
    }
    return receipt;
  }
}
