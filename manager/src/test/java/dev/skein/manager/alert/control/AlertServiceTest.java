package dev.skein.manager.alert.control;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.Empty;
import dev.skein.common.time.Times;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.admission.MutationExecutor;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.manager.query.EventLog;
import dev.skein.manager.query.ObjectView;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.model.access.Principals;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.AddChannelRequest;
import dev.skein.proto.v1.AddedChannel;
import dev.skein.proto.v1.AlertChannel;
import dev.skein.proto.v1.AlertFormat;
import dev.skein.proto.v1.AlertTestRequest;
import dev.skein.proto.v1.AlertTestResult;
import dev.skein.proto.v1.AlertTestResults;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Event;
import dev.skein.proto.v1.GetRequest;
import dev.skein.proto.v1.MuteList;
import dev.skein.proto.v1.MuteRequest;
import dev.skein.proto.v1.MuteResponse;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import dev.skein.proto.v1.RemoveObjectRequest;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ChangeSets;
import dev.skein.state.IdSource;
import dev.skein.state.InMemoryStore;
import dev.skein.state.Kinds;
import io.grpc.Context;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.function.BiConsumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Timeout(30)
class AlertServiceTest {
  private static final List<Problem> PROBLEMS =
      List.of(
          Problems.failing(ProblemType.PROBLEM_TYPE_NODE_DOWN, "node", "w1", "A.", "B.").build(),
          Problems.failing(ProblemType.PROBLEM_TYPE_ROUTE_ERRORS, "route", "a.test/api", "A.", "B.")
              .setService("shop_web")
              .build());

  private final InMemoryStore store = new InMemoryStore();
  private final SecureRandom random = new SecureRandom();
  private final CountDownLatch sending = new CountDownLatch(2);
  private Instant now = Instant.parse("2030-01-01T00:00:00Z");
  private UserRole role = UserRole.USER_ROLE_ADMIN;
  private final MutationExecutor mutations =
      new MutationExecutor(store, new Admission(List::of, random), () -> now, Runnable::run);
  private final AlertService service =
      new AlertService(
          store,
          mutations,
          (channel, _) -> {
            sending.countDown();
            sending.await();
            if (channel.getName().equals("bad")) {
              throw new IOException("refused");
            }
          },
          () -> PROBLEMS,
          new IdSource(random),
          () -> now);

  @BeforeEach
  void createTheCluster() {
    var cluster = Cluster.newBuilder().setId("c1").setFeatureLevel(FeatureLevels.PROGRAM).build();
    store.commit(ChangeSets.of(now, ChangeSets.create(cluster)));
  }

  private <Q, A> A call(BiConsumer<Q, StreamObserver<A>> method, Q request) {
    var answer = new CompletableFuture<A>();
    var observer =
        new StreamObserver<A>() {
          @Override
          public void onNext(A value) {
            answer.complete(value);
          }

          @Override
          public void onError(Throwable failure) {
            answer.completeExceptionally(failure);
          }

          @Override
          public void onCompleted() {}
        };
    Context.current()
        .withValue(Principals.CURRENT, Principal.newBuilder().setRole(role).build())
        .run(() -> method.accept(request, observer));
    return answer.join();
  }

  private static AddChannelRequest.Builder channel(String name) {
    return AddChannelRequest.newBuilder().setName(name).setUrl("https://ntfy.sh/hunter2\r\n");
  }

  private AddedChannel add(AddChannelRequest.Builder request) {
    return call(service::addChannel, request.build());
  }

  private void remove(String name) {
    this.<RemoveObjectRequest, Long>call(
        (request, observer) ->
            UnaryResponse.to(
                observer, () -> mutations.commit(new Mutation.RemoveObject(request)).index()),
        RemoveObjectRequest.newBuilder()
            .setKind(ObjectKind.OBJECT_KIND_ALERT_CHANNEL)
            .setRef(name)
            .build());
  }

  private MuteResponse mute(String subject, Duration duration) {
    var request = MuteRequest.newBuilder().setSubject(subject).setDuration(Times.proto(duration));
    return call(service::mute, request.build());
  }

  private AlertChannel stored(String name) {
    return store.state().byName(Kinds.ALERT_CHANNEL, name);
  }

  @Test
  void aReaderGetsTheReceiverButNotTheAddress() throws Exception {
    assertThat(add(channel("phone")).getFormat()).isEqualTo(AlertFormat.ALERT_FORMAT_NTFY);

    var get = GetRequest.newBuilder().setKind(ObjectKind.OBJECT_KIND_ALERT_CHANNEL).setRef("phone");
    assertThat(new ObjectView(store.state(), List::of).get(get.build()).toString())
        .contains("https://ntfy.sh")
        .doesNotContain("hunter2");
    assertThat(stored("phone").getSpec().getAddress()).isEqualTo("https://ntfy.sh/hunter2");
  }

  @Test
  void aChangeOfTheStatusIsNoEvent() throws Exception {
    try (var events = new EventLog(store, () -> now)) {
      var cursor = events.from(store.state().index());
      add(channel("phone"));
      var failing = stored("phone").toBuilder();
      failing.getStatusBuilder().setError("refused");
      store.commit(ChangeSets.of(now, ChangeSets.update(Kinds.ALERT_CHANNEL, failing.build())));
      remove("phone");

      var actions = new ArrayList<String>();
      while (!actions.contains("remove")) {
        cursor.next(10, EventLog.LOOK_NANOS).stream().map(Event::getAction).forEach(actions::add);
      }
      assertThat(actions).containsExactly("create", "remove");
    }
  }

  @Test
  void theWeeklyReportNeedsAChannelForMessages() {
    assertThat(add(channel("plain")).getOutdatedImages()).isFalse();
    assertThat(add(channel("weekly").setOutdatedImages(true)).getOutdatedImages()).isTrue();
    var pulse = channel("pulse").setUrl("https://monitor.test/ping");
    pulse.setFormat(AlertFormat.ALERT_FORMAT_HEARTBEAT);
    assertThatThrownBy(() -> add(pulse.setOutdatedImages(true)))
        .hasMessageContaining("leave out --outdated-images");
  }

  @Test
  void mistakesAreRefused() {
    add(channel("phone"));
    var day = Times.proto(Duration.ofDays(1).plusSeconds(1));

    assertThatThrownBy(() -> add(channel("Phone"))).hasMessageContaining("already exists");
    assertThatThrownBy(() -> add(channel("https://ntfy.sh/hunter2")))
        .hasMessageContaining("invalid channel name")
        .hasMessageNotContaining("hunter2");
    assertThatThrownBy(() -> add(channel("a").setAfter(day))).hasMessageContaining("at most 24h");
    assertThatThrownBy(() -> mute("", Duration.ZERO)).hasMessageContaining("longer than 0");
    assertThatThrownBy(() -> mute("", Duration.ofDays(3651))).hasMessageContaining("3650d");
    assertThatThrownBy(() -> mute("w1 w2", Duration.ofDays(1))).hasMessageContaining("subject");
    for (var i = 1; i < 32; i++) {
      add(channel("c" + i));
    }
    assertThatThrownBy(() -> add(channel("more"))).hasMessageContaining("limit of 32");
  }

  @Test
  void theLeaderItselfRefusesADeployer() {
    add(channel("a"));
    role = UserRole.USER_ROLE_DEPLOYER;

    assertThatThrownBy(() -> add(channel("b"))).hasMessageContaining("permission denied");
    assertThatThrownBy(() -> mute("", Duration.ofDays(1)))
        .hasMessageContaining("permission denied");
    assertThatThrownBy(this::testAll).hasMessageContaining("permission denied");
    assertThatThrownBy(() -> remove("a")).hasMessageContaining("permission denied");
    assertThat(stored("a")).isNotNull();
  }

  private AlertTestResults testAll() {
    return call(service::test, AlertTestRequest.getDefaultInstance());
  }

  @Test
  void channelsAreTestedAtTheSameTime() {
    add(channel("good"));
    add(channel("bad"));

    assertThat(testAll().getResultsList())
        .map(AlertTestResult::getError)
        .containsExactly("refused", "");
  }

  @ParameterizedTest
  @CsvSource({
    "'', node-down/w1 route-errors/a.test/api",
    "node-down/w1, node-down/w1",
    "node-down, node-down/w1",
    "W1, node-down/w1",
    "a.test/api, route-errors/a.test/api",
    "shop_web, route-errors/a.test/api",
    "w, ''"
  })
  void aMuteSaysWhatItMatches(String subject, String ids) {
    var answer = mute(subject, Duration.ofHours(1));

    assertThat(String.join(" ", answer.getMute().getMatchesList())).isEqualTo(ids);
    assertThat(answer.getWarningsList()).hasSize(ids.isEmpty() ? 1 : 0);
  }

  @Test
  void expiredMutesMakeRoom() {
    for (var i = 0; i < 100; i++) {
      mute("s" + i, Duration.ofHours(1));
    }
    assertThatThrownBy(() -> mute("more", Duration.ofHours(1)))
        .hasMessageContaining("limit of 100");
    mute("s0", Duration.ofHours(2));

    now = now.plus(Duration.ofHours(1));

    MuteList listed = call(service::listMutes, Empty.getDefaultInstance());
    assertThat(listed.getMutesList()).hasSize(1);
    mute("more", Duration.ofHours(1));
    assertThat(store.state().cluster().getAlertMutesList()).hasSize(2);
  }
}
