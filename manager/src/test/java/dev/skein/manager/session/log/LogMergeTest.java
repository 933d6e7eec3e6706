package dev.skein.manager.session.log;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.Timestamp;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.LogLine;
import dev.skein.proto.v1.LogsRequest;
import dev.skein.proto.v1.LogsResponse;
import dev.skein.proto.v1.PublishLogsMessage;
import dev.skein.state.ClusterState;
import io.grpc.stub.ServerCallStreamObserver;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

final class LogMergeTest {

  private final Taker taker = new Taker();
  private final List<String> asked = new ArrayList<>();
  private Instant now = Instant.EPOCH;

  /// A client that takes everything, or nothing for now.
  private static final class Taker extends ServerCallStreamObserver<LogsResponse> {
    private final List<String> texts = new ArrayList<>();
    private boolean ready = true;
    private Runnable onReady = () -> {};

    @Override
    public void onNext(LogsResponse response) {
      if (!response.getWarning().isEmpty()) {
        texts.add(response.getWarning());
      }
      response
          .getLinesList()
          .forEach(
              line -> texts.add(line.getLine().toStringUtf8() + (line.getPartial() ? "+" : "")));
    }

    @Override
    public boolean isReady() {
      return ready;
    }

    @Override
    public void setOnReadyHandler(Runnable handler) {
      onReady = handler;
    }

    @Override
    public void onError(Throwable failure) {}

    @Override
    public void onCompleted() {
      texts.add("end");
    }

    @Override
    public boolean isCancelled() {
      return false;
    }

    @Override
    public void setOnCancelHandler(Runnable handler) {}

    @Override
    public void setCompression(String compression) {}

    @Override
    public void disableAutoInboundFlowControl() {}

    @Override
    public void request(int count) {}

    @Override
    public void setMessageCompression(boolean enable) {}
  }

  /// Lines such as `5a`, written at second 5; with `+` at the end the next one goes on with it.
  private static List<LogLine> lines(String... texts) {
    return Stream.of(texts)
        .map(text ->
            LogLine.newBuilder()
                .setTimestamp(Timestamp.newBuilder().setSeconds(text.charAt(0) - '0'))
                .setLine(ByteString.copyFromUtf8(text.replace("+", "")))
                .setPartial(text.endsWith("+"))
                .build())
        .toList();
  }

  private LogMerge merge(boolean byTime) {
    return new LogMerge(new LogClient(taker), byTime, () -> now);
  }

  /// Lets as much time pass as the merge wants to be woken after.
  private void passTime(LogMerge merge) {
    now = Objects.requireNonNull(merge.wakeAt());
    merge.tick(now);
  }

  private void add(LogMerge merge, LogMerge.Source source, String name, String... texts) {
    merge.add(source, lines(texts), () -> asked.add(name));
  }

  @Test
  void aNodeOfThePreviousReleaseIsNamedOnceInsteadOfSeemingToHaveNoRequests() throws Exception {
    var reader = new Taker();
    var request = LogsRequest.newBuilder();
    request.getRequestsBuilder().setHost("shop.test");
    var target = LogTarget.of(ReadScope.all(ClusterState.empty()), request.build());
    var call = new LogCall(request.build(), new LogClient(reader), target, () -> now);
    var old = new NodeLogs("1", call, "n1", "old", now);
    var current = new NodeLogs("2", call, "n2", "current", now);
    var empty = PublishLogsMessage.newBuilder().setSearches(true);

    assertThat(old.take(empty.build(), () -> {})).isNull();
    assertThat(old.take(empty.build(), () -> {})).isNull();
    assertThat(current.take(empty.setSearchesRequests(true).build(), () -> {})).isNull();

    assertThat(reader.texts)
        .containsExactly(
            "node old runs release %s: its requests are missing"
                .formatted(FeatureLevels.PREVIOUS_RELEASE));
  }

  @Test
  void linesComeInTheOrderOfTheirTimesOnceEveryNodeHasSentSome() {
    var merge = merge(true);
    var a = merge.open("n");
    var b = merge.open("n");

    add(merge, a, "a", "1a", "3a", "5a");
    assertThat(taker.texts).isEmpty();
    add(merge, b, "b", "2b", "4b");

    assertThat(taker.texts).containsExactly("1a", "2b", "3a", "4b");
    assertThat(asked).containsExactly("b");
    merge.end(b);
    assertThat(taker.texts).containsExactly("1a", "2b", "3a", "4b", "5a");
    assertThat(asked).containsExactly("b", "a");
  }

  @Test
  void aFollowerGetsLinesAsTheyComeButForThoseWithinAnother() {
    var merge = merge(false);
    var a = merge.open("n");
    var b = merge.open("n");

    add(merge, a, "a", "5a", "5A+");
    add(merge, b, "b", "1b");
    assertThat(taker.texts).containsExactly("5a", "5A+");
    add(merge, a, "a", "5A");

    assertThat(taker.texts).containsExactly("5a", "5A+", "5A", "1b");
  }

  @Test
  void aLineOfWhichTheRestIsLostIsEnded() {
    var merge = merge(true);
    var a = merge.open("n");
    var b = merge.open("n");
    add(merge, a, "a", "1a+");
    add(merge, b, "b", "2b");
    assertThat(taker.texts).containsExactly("1a+");

    merge.end(a);

    assertThat(taker.texts).containsExactly("1a+", "", "2b");
  }

  @Test
  void aLineThatStillWaitsWhenItsNodeIsLostHoldsUpNoOther() {
    var merge = merge(true);
    var a = merge.open("n");
    var b = merge.open("n");
    add(merge, a, "a", "1a+");
    merge.end(a);
    assertThat(taker.texts).isEmpty();

    add(merge, b, "b", "2b");

    assertThat(taker.texts).containsExactly("1a+", "", "2b");
  }

  @Test
  void halfALineHoldsUpAFollowersOthersForTenSecondsAndItsRestComesLater() {
    var merge = merge(false);
    var a = merge.open("n");
    var b = merge.open("n");
    add(merge, a, "a", "1a+");
    assertThat(merge.wakeAt()).isNull();
    add(merge, b, "b", "2b");

    now = now.plus(LogMerge.PATIENCE).minusMillis(1);
    merge.tick(now);
    assertThat(taker.texts).containsExactly("1a+");
    passTime(merge);
    assertThat(taker.texts).containsExactly("1a+", "", "2b");
    add(merge, a, "a", "1A");

    assertThat(taker.texts).containsExactly("1a+", "", "2b", "1A");
    assertThat(merge.wakeAt()).isNull();
  }

  @Test
  void aNodeThatFallsSilentHoldsUpLinesInTheOrderOfTheirTimesForTenSeconds() {
    var merge = merge(true);
    var a = merge.open("slow");
    var b = merge.open("n");
    add(merge, a, "a", "1a+");
    add(merge, b, "b", "2b", "5b");
    assertThat(taker.texts).containsExactly("1a+");

    passTime(merge);
    assertThat(taker.texts)
        .containsExactly(
            "1a+",
            "",
            "node slow has sent nothing for 10 s: its lines will come out of order",
            "2b",
            "5b");
    add(merge, a, "a", "1A", "3a");
    merge.end(b);

    assertThat(taker.texts).endsWith("5b", "1A", "3a");
  }

  @Test
  void aNodeIsNotLateWhileTheClientTakesNothing() {
    var merge = merge(true);
    var a = merge.open("n");
    var b = merge.open("n");
    add(merge, b, "b", "2b");
    taker.ready = false;
    add(merge, a, "a", "1a");

    now = now.plus(LogMerge.PATIENCE.multipliedBy(2));
    assertThat(merge.wakeAt()).isNull();
    taker.ready = true;
    taker.onReady.run();

    assertThat(merge.wakeAt()).isEqualTo(now.plus(LogMerge.PATIENCE));
  }

  @Test
  void aNodeIsAskedForMoreOnlyWhenItsLinesWentOut() {
    taker.ready = false;
    var merge = merge(false);
    add(merge, merge.open("n"), "a", "1a");
    assertThat(asked).isEmpty();

    taker.ready = true;
    taker.onReady.run();

    assertThat(asked).containsExactly("a");
  }
}
