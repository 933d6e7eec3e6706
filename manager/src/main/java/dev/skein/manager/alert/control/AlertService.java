package dev.skein.manager.alert.control;

import com.google.protobuf.Empty;
import dev.skein.common.time.Times;
import dev.skein.manager.admission.MutationExecutor;
import dev.skein.manager.alert.admission.ChangeMute;
import dev.skein.manager.alert.admission.ChannelAdmission;
import dev.skein.manager.alert.send.AlertMessages;
import dev.skein.manager.alert.send.AlertSender;
import dev.skein.manager.alert.state.AlertMutes;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.proto.v1.AddChannelRequest;
import dev.skein.proto.v1.AddedChannel;
import dev.skein.proto.v1.AlertChannelSpec;
import dev.skein.proto.v1.AlertMessage;
import dev.skein.proto.v1.AlertMute;
import dev.skein.proto.v1.AlertTestRequest;
import dev.skein.proto.v1.AlertTestResult;
import dev.skein.proto.v1.AlertTestResults;
import dev.skein.proto.v1.AlertsGrpc;
import dev.skein.proto.v1.CreateObjectRequest;
import dev.skein.proto.v1.MuteList;
import dev.skein.proto.v1.MuteRequest;
import dev.skein.proto.v1.MuteResponse;
import dev.skein.proto.v1.MuteSummary;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.UnmuteRequest;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStore;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import io.grpc.StatusException;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.function.Supplier;

/// Adds and tests channels, and keeps the mutes, on the leader. Thread-safe.
public final class AlertService extends AlertsGrpc.AlertsImplBase {
  private static final int MATCHES_SHOWN = 10;

  private final ClusterStore store;
  private final MutationExecutor mutations;
  private final AlertSender sender;
  private final Supplier<List<Problem>> problems;
  private final IdSource ids;
  private final InstantSource clock;

  /// @param problems the leader's present list
  public AlertService(
      ClusterStore store,
      MutationExecutor mutations,
      AlertSender sender,
      Supplier<List<Problem>> problems,
      IdSource ids,
      InstantSource clock) {
    this.store = store;
    this.mutations = mutations;
    this.sender = sender;
    this.problems = problems;
    this.ids = ids;
    this.clock = clock;
  }

  private ClusterState stateForAdmin() throws StatusException, InterruptedException {
    Rejection.requireRole(UserRole.USER_ROLE_ADMIN);
    return UnaryResponse.await(store.read());
  }

  @Override
  public void addChannel(AddChannelRequest request, StreamObserver<AddedChannel> observer) {
    var creation = CreateObjectRequest.newBuilder();
    var spec = creation.getObjectBuilder().getAlertChannelBuilder().getSpecBuilder();
    spec.setName(request.getName())
        .setAddress(request.getUrl())
        .setOutdatedImages(request.getOutdatedImages())
        .setDeployments(request.getDeployments())
        .setFormatValue(request.getFormatValue());
    if (request.hasAfter()) {
      spec.setAfter(request.getAfter());
    }
    UnaryResponse.to(
        observer,
        () -> {
          var done = mutations.commit(new Mutation.CreateObject(creation.build(), ids.next()));
          var channel = done.admitted().changes().getFirst().getCreate().getAlertChannel();
          return AddedChannel.newBuilder()
              .setId(channel.getId())
              .setFormat(channel.getSpec().getFormat())
              .setReceiver(channel.getSpec().getReceiver())
              .setOutdatedImages(channel.getSpec().getOutdatedImages())
              .setDeployments(channel.getSpec().getDeployments())
              .setIndex(done.index())
              .build();
        });
  }

  @Override
  public void test(AlertTestRequest request, StreamObserver<AlertTestResults> observer) {
    UnaryResponse.to(observer, () -> test(stateForAdmin(), request.getChannelsList()));
  }

  private AlertTestResults test(ClusterState state, List<String> refs)
      throws Rejection, InterruptedException {
    var channels = new TreeSet<>(Comparator.comparing(AlertChannelSpec::getName));
    for (var ref : refs) {
      channels.add(ChannelAdmission.find(state, ref).getSpec());
    }
    if (refs.isEmpty()) {
      state.objects(Kinds.ALERT_CHANNEL).values().forEach(each -> channels.add(each.getSpec()));
    }
    if (channels.isEmpty()) {
      throw Rejection.precondition(
          "the cluster has no channel: add one with \"skein alert channel add\"");
    }
    var attempts = new ArrayList<Callable<AlertTestResult>>();
    for (var channel : channels) {
      var message = AlertMessages.blank(state, ids.next(), clock.instant()).setTest(true).build();
      attempts.add(() -> attempt(channel, message));
    }
    var results = AlertTestResults.newBuilder();
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      threads.invokeAll(attempts).forEach(each -> results.addResults(each.resultNow()));
    }
    return results.build();
  }

  private AlertTestResult attempt(AlertChannelSpec channel, AlertMessage message)
      throws InterruptedException {
    var result =
        AlertTestResult.newBuilder()
            .setChannel(channel.getName())
            .setReceiver(channel.getReceiver());
    try {
      sender.send(channel, message);
    } catch (IOException failure) {
      result.setError(String.valueOf(failure.getMessage()));
    }
    return result.build();
  }

  @Override
  public void mute(MuteRequest request, StreamObserver<MuteResponse> observer) {
    var duration = Times.duration(request.getDuration());
    var change = new ChangeMute(request.getSubject(), duration, clock.instant());
    UnaryResponse.to(observer, () -> commit(change));
  }

  @Override
  public void unmute(UnmuteRequest request, StreamObserver<MuteResponse> observer) {
    var change = new ChangeMute(request.getSubject(), null, clock.instant());
    UnaryResponse.to(observer, () -> commit(change));
  }

  private MuteResponse commit(ChangeMute change) throws StatusException, InterruptedException {
    var response = MuteResponse.newBuilder().setIndex(mutations.commit(change).index());
    var mute = summary(change.mute(), problems.get());
    if (change.duration() != null && !change.subject().isEmpty() && mute.getMatchCount() == 0) {
      response.addWarnings(change.subject() + " matches no problem now");
    }
    return response.setMute(mute).build();
  }

  @Override
  public void listMutes(Empty request, StreamObserver<MuteList> observer) {
    UnaryResponse.to(
        observer,
        () -> {
          var mutes = AlertMutes.active(stateForAdmin(), clock.instant());
          var present = problems.get();
          return MuteList.newBuilder()
              .addAllMutes(mutes.stream().map(mute -> summary(mute, present)).toList())
              .build();
        });
  }

  private static MuteSummary summary(AlertMute mute, List<Problem> present) {
    var matched = present.stream().filter(problem -> AlertMutes.matches(mute, problem)).toList();
    return MuteSummary.newBuilder()
        .setSubject(mute.getSubject())
        .setUntil(mute.getUntil())
        .addAllMatches(matched.stream().limit(MATCHES_SHOWN).map(Problem::getId).toList())
        .setMatchCount(matched.size())
        .build();
  }
}
