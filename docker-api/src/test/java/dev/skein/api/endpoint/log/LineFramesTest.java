package dev.skein.api.endpoint.log;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.Timestamp;
import dev.skein.proto.v1.LogLine;
import dev.skein.proto.v1.LogsResponse;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

final class LineFramesTest {

  private static LogsResponse parts(String... parts) {
    var response = LogsResponse.newBuilder();
    for (var part : parts) {
      response.addLines(
          LogLine.newBuilder()
              .setTaskId("t")
              .setTimestamp(Timestamp.newBuilder().setSeconds(1))
              .setPartial(part.endsWith("+"))
              .setLine(ByteString.copyFromUtf8(part.replace("+", ""))));
    }
    return response.build();
  }

  private static List<String> payloads(byte[] frames) {
    var found = new ArrayList<String>();
    for (var rest = ByteBuffer.wrap(frames); rest.hasRemaining(); ) {
      rest.getInt();
      var payload = new byte[rest.getInt()];
      rest.get(payload);
      found.add(new String(payload, StandardCharsets.UTF_8));
    }
    return found;
  }

  @Test
  void onlyTheFirstPartOfALineHasItsTimeAndOnlyTheLastItsNewline() {
    var frames = new LineFrames(true, false, false);

    assertThat(payloads(frames.of(parts("a", "b+"))))
        .containsExactly("1970-01-01T00:00:01Z a\n", "1970-01-01T00:00:01Z b");
    assertThat(payloads(frames.of(parts("c+", "d", "e"))))
        .containsExactly("c", "d\n", "1970-01-01T00:00:01Z e\n");
  }

  @Test
  void dockersClientGetsALineWithDetailsInOneFrame() {
    var frames = new LineFrames(false, true, false);
    var details =
        "com.docker.swarm.node.id=,com.docker.swarm.service.id=,com.docker.swarm.task.id=t ";

    assertThat(frames.of(parts("a+", "b+"))).isEmpty();
    assertThat(payloads(frames.of(parts("c", "d"))))
        .containsExactly(details + "abc\n", details + "d\n");
  }

  @Test
  void memoryStaysBoundedWhereALineIsPutTogether() {
    var frames = new LineFrames(false, true, false);
    var part = parts("x".repeat(16 * 1024) + "+");
    var longest = 0;
    for (var sent = 0; sent < 2 * LineFrames.FRAME_BYTES_MAX; sent += 16 * 1024) {
      longest = Math.max(longest, frames.of(part).length);
    }
    assertThat(longest)
        .isBetween(LineFrames.FRAME_BYTES_MAX, LineFrames.FRAME_BYTES_MAX + 17 * 1024);
  }
}
