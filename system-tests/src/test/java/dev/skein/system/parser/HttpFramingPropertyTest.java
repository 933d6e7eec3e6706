package dev.skein.system.parser;

import static dev.skein.system.parser.Texts.all;
import static dev.skein.system.parser.Texts.any;
import static dev.skein.system.parser.Texts.optional;
import static dev.skein.system.parser.Texts.several;
import static dev.skein.system.parser.Texts.word;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;

/// An input that begins with `HTTP/` is a replica's answer; any other input is what a client sends.
class HttpFramingPropertyTest extends ParserProperties implements AutoCloseable {
  private static final String POST = "POST / HTTP/1.1\r\nHost: x\r\n";
  private static final String OK = "HTTP/1.1 200 OK\r\n";
  private static final String NO_CONTENT = "HTTP/1.1 204 No Content\r\n\r\n";

  private final HttpPeers peers = new HttpPeers();

  HttpFramingPropertyTest() throws IOException {}

  @Override
  public void close() throws IOException {
    peers.close();
  }

  @Override
  Arbitrary<String> wellFormed() {
    var header =
        any(
            "Connection: keep-alive, X-Hop",
            "Connection: close",
            "Connection: Upgrade\r\nUpgrade: websocket",
            "Expect: 100-continue",
            "X-Forwarded-For: 192.0.2.1",
            "Content_Length: 9",
            "X-Hop:\t1 ");
    var headers = optional(several(header, "\r\n"), "\r\n");
    var framed =
        any("\r\n", body().map(each -> withLength(each)), body().map(each -> chunked(each)));
    var request =
        all(
            word("GET POST PUT HEAD"),
            " ",
            word("/ /a?b=c /é?q=à * http://x/"),
            " HTTP/1.1\r\nHost: x\r\n");
    var status = any(OK, "HTTP/1.1 404 Not Found\r\n", "HTTP/1.1 304 \r\n");
    return any(
        several(all(request, headers, framed), ""),
        all("POST / HTTP/1.0\r\n", headers, body().map(each -> withLength(each))),
        all(optional("HTTP/1.1 100 Continue\r\n\r\n"), status, headers, framed),
        all("HTTP/1.1 200 OK\nContent-Length: 2\n", headers, "Content-Length: 2\n\nok"),
        all("HTTP/1.0 200 OK\r\n", headers, "\r\n", body()));
  }

  @Override
  boolean check(String input) {
    var bytes = new String(input.getBytes(UTF_8), ISO_8859_1);
    boolean isAnswer = input.startsWith("HTTP/");
    var whole = relay(List.of(bytes), isAnswer);
    assertThat(relay(split(bytes), isAnswer)).isEqualTo(whole);
    if (isAnswer) {
      assertThat(whole.requests()).hasSize(1);
      assertThat(whole.answers()).hasSizeLessThan(2);
      return whole.answers().stream().anyMatch(each -> !each.head().startsWith("HTTP/1.1 502"));
    }
    assertThat(whole.answers().stream().filter(each -> each.head().startsWith("HTTP/1.1 204")))
        .hasSameSizeAs(whole.requests());
    return !whole.requests().isEmpty() && whole.answers().size() == whole.requests().size();
  }

  @Property(tries = 50)
  void bodiesArriveUnchangedHoweverTheyAreFramed(
      @ForAll("body") String first, @ForAll("body") String second) {
    var requests = POST + chunked(first) + POST + withLength(second) + POST + chunked(second);
    assertThat(relay(split(requests), false).requests())
        .extracting(HttpMessage::body)
        .containsExactly(first, second, second);
    for (var rest : List.of(chunked(first), withLength(first), "\r\n" + first)) {
      assertThat(relay(split(OK + rest), true).answers())
          .extracting(HttpMessage::body)
          .containsExactly(first);
    }
  }

  /// Bodies that look like the end of a message or the beginning of the next one.
  @Provide
  Arbitrary<String> body() {
    return several(any("", "text", "\r\n", "0\r\n\r\n", POST + "\r\n", NO_CONTENT), "");
  }

  private HttpPeers.Outcome relay(List<String> pieces, boolean isAnswer) {
    return Bounded.parse(() ->
            isAnswer
                ? peers.exchange(List.of(POST + "\r\n"), pieces, true)
                : peers.exchange(pieces, List.of(NO_CONTENT), false))
        .orElseThrow();
  }

  private static String withLength(String body) {
    return "Content-Length: " + body.length() + "\r\n\r\n" + body;
  }

  private static String chunked(String body) {
    var text = new StringBuilder("Transfer-Encoding: chunked\r\n\r\n");
    for (int at = 0; at < body.length(); at += 26) {
      var chunk = body.substring(at, Math.min(body.length(), at + 26));
      text.append(Integer.toHexString(chunk.length()) + (at == 0 ? ";a=b" : ""));
      text.append("\r\n" + chunk + "\r\n");
    }
    return text + "0\r\n" + (body.length() % 2 == 0 ? "" : "Digest: 1\r\n") + "\r\n";
  }

  /// Pieces of random lengths, many of one byte. The same bytes always give the same pieces.
  private static List<String> split(String bytes) {
    var random = new Random(bytes.hashCode());
    var pieces = new ArrayList<String>();
    for (int at = 0; at < bytes.length(); at += pieces.getLast().length()) {
      int length = 1 + (random.nextBoolean() ? 0 : random.nextInt(1 + bytes.length() / 8));
      pieces.add(bytes.substring(at, Math.min(bytes.length(), at + length)));
    }
    return pieces;
  }
}
