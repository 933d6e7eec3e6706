package dev.skein.api.dashboard;

import com.google.protobuf.ByteString;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.RequestHead;
import dev.skein.api.http.Response;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URL;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import java.util.zip.CRC32C;
import java.util.zip.GZIPOutputStream;
import org.jspecify.annotations.Nullable;

/// The page's files, from the class path. Each is kept compressed from its first use. Thread-safe.
final class PageFiles {
  private static final Pattern PATH = Pattern.compile("/([\\w-]+\\.(html|js|css|svg))");
  private static final Map<String, String> TYPES =
      Map.of(
          "html", "text/html", "js", "text/javascript", "css", "text/css", "svg", "image/svg+xml");

  private record Packed(ByteString gzip, String tag) {}

  private final String folder;
  private final Map<String, Packed> packed = new ConcurrentHashMap<>();

  /// @param folder on the class path, between slashes
  PageFiles(String folder) {
    this.folder = folder;
  }

  /// @throws ApiException 501 if the build has no page
  void require() {
    if (PageFiles.class.getResource(folder + "index.html") == null) {
      throw new ApiException(
          501,
          "The dashboard was left out of this build of Skein. Install Node.js 26 or newer and npm,"
              + " build Skein again and restart the daemon.");
    }
  }

  /// Returns the response with a file, or null if the path names no file.
  @Nullable Response answer(String path, RequestHead head) throws IOException {
    if (path.equals("/")) {
      require();
    }
    var name = PATH.matcher(path.equals("/") ? "/index.html" : path);
    var url = name.matches() ? PageFiles.class.getResource(folder + name.group(1)) : null;
    if (url == null) {
      return null;
    }
    var file = packed.computeIfAbsent(name.group(1), _ -> pack(url));
    var type = TYPES.get(name.group(2)) + "; charset=utf-8";
    var headers = new HashMap<String, String>();
    headers.put("ETag", file.tag());
    headers.put("Cache-Control", "no-cache");
    headers.put("Vary", "Accept-Encoding");
    if (head.headers().containsValue("If-None-Match", file.tag(), false)) {
      headers.put("Content-Type", type);
      return new Response.Text(304, "", headers);
    }
    if (head.headers().containsValue("Accept-Encoding", "gzip", true)) {
      headers.put("Content-Encoding", "gzip");
      return new Response.Stream(type, headers, sink -> sink.write(file.gzip().toByteArray()));
    }
    try (var plain = url.openStream()) {
      var bytes = plain.readAllBytes();
      return new Response.Stream(type, headers, sink -> sink.write(bytes));
    }
  }

  private static Packed pack(URL url) {
    var bytes = new ByteArrayOutputStream();
    try (var plain = url.openStream();
        var gzip = new GZIPOutputStream(bytes)) {
      plain.transferTo(gzip);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    var sum = new CRC32C();
    sum.update(bytes.toByteArray());
    return new Packed(
        ByteString.copyFrom(bytes.toByteArray()),
        "W/\"%x-%x\"".formatted(bytes.size(), sum.getValue()));
  }
}
