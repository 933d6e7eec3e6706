package dev.skein.worker.agent.log.request;

import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;

import dev.skein.ingress.requestlog.LogDestination;
import dev.skein.ingress.requestlog.RequestLine;
import dev.skein.ingress.requestlog.RequestLine.Field;
import dev.skein.ingress.requestlog.RequestLogFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;

/// Writes request logs with the proxy's own encoder. Times are milliseconds after [#START].
public record TestRequestLog(RequestLogFiles files) {
  public static final Instant START = Instant.parse("2027-01-10T03:00:00Z");

  public static TestRequestLog in(Path directory) throws IOException {
    return new TestRequestLog(
        new RequestLogFiles(Files.createDirectories(directory).resolve(RequestLogFiles.NAME)));
  }

  /// A request whose fields a test can change.
  public static final class Request {
    public String host = "shop.test";
    public String route = "shop.test";
    public String path = "/";
    public String stack = "shop";
    public String agent = "curl/8";
    public int status = 200;
    public long durationMicros = 1_000;
    public final long millis;
    public final String id;

    public Request(long millis, String id) {
      this.millis = millis;
      this.id = id;
    }

    public Request on(String otherHost, String routePath, String otherStack) {
      host = otherHost;
      route = otherHost + routePath;
      path = routePath + "/";
      stack = otherStack;
      return this;
    }

    public String line() {
      var line = new RequestLine();
      line.begin(new LogDestination("", false), START.plusMillis(millis));
      line.text(Field.CLIENT, "203.0.113.9");
      line.text(Field.SCHEME, "https");
      line.text(Field.METHOD, "GET");
      line.text(Field.HOST, host);
      line.text(Field.PATH, path);
      line.number(Field.STATUS, status);
      line.number(Field.BYTES, 16);
      line.millis(Field.DURATION, durationMicros * 1_000);
      line.text(Field.ROUTE, route);
      line.text(Field.SERVICE, stack + "_web");
      line.text(Field.STACK, stack);
      line.text(Field.TASK, "t1");
      line.text(Field.USER_AGENT, agent);
      line.text(Field.REQUEST_ID, id);
      line.text(Field.COMMIT, "3f2a9c1d");
      line.end();
      return line + "\n";
    }
  }

  public static String line(long millis, String id) {
    return new Request(millis, id).line();
  }

  /// Appends to the segment that begins at `firstMillis`, and returns its path.
  public Path append(String service, String writer, long firstMillis, String text)
      throws IOException {
    Files.createDirectories(files.directory().resolve(service));
    var segment = files.segment(service, START.plusMillis(firstMillis), writer);
    return Files.writeString(segment, text, CREATE, APPEND);
  }
}
