package dev.skein.worker.image.registry;

import dev.skein.model.image.ImageName;
import dev.skein.proto.v1.Blob;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.net.URI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// One repository of a registry, by the protocol that Docker's and OCI's registries share. It
/// repeats a request that finds the registry overloaded or is broken off. Safe for any thread; its
/// calls block, but not on a registry that has fallen silent.
public final class RegistryClient implements ImageSource, AutoCloseable {

  /// The media types of indexes and manifests.
  public static final List<String> MANIFEST_TYPES =
      List.of(
          "application/vnd.oci.image.index.v1+json",
          "application/vnd.oci.image.manifest.v1+json",
          "application/vnd.docker.distribution.manifest.list.v2+json",
          "application/vnd.docker.distribution.manifest.v2+json");

  /// The number of attempts for one request, as in containerd.
  static final int ATTEMPTS = 5;

  /// Docker's limit for a manifest; configurations of images get the same.
  public static final int DOCUMENT_BYTES_MAX = 4 << 20;

  /// The limits for the list of a repository's tags. Some registries send only 100 on a page.
  static final int TAGS_MAX = 50_000;

  static final int TAG_PAGES_MAX = 200;

  /// The largest page that Amazon ECR accepts.
  private static final int TAGS_PER_PAGE = 1_000;

  private static final Map<String, String> MANIFESTS =
      Map.of("Accept", String.join(",", MANIFEST_TYPES));
  private static final Map<String, String> ANYTHING = Map.of("Accept", "*/*");
  private static final Logger LOG = LoggerFactory.getLogger(RegistryClient.class);

  private final ImageName image;
  private final List<RegistryHostClient> hosts;
  private final Duration patience;
  private final CountDownLatch closed = new CountDownLatch(1);

  /// The host that answered last. It is asked first, so that a dead mirror costs its time once.
  private volatile int preferred;

  /// @param patience limits the sum of one request's pauses
  RegistryClient(ImageName image, List<RegistryHostClient> hosts, Duration patience) {
    this.image = image;
    this.hosts = hosts;
    this.patience = patience;
  }

  /// A repository has more tags than [#tags] reads.
  public static final class TagLimitException extends IOException {
    TagLimitException(String message) {
      super(message);
    }
  }

  /// Reads a small document from its bytes as they arrived.
  public interface Reader<T> {
    /// Checks and converts the document.
    ///
    /// @param type the media type that the registry names, or ""
    T read(byte[] bytes, String type) throws IOException;
  }

  @Override
  public String currentDigest() throws IOException {
    return digestOf(image.reference());
  }

  /// Returns the digest of a tag in this repository, or "" if the registry doesn't name it. It asks
  /// with HEAD, which registries don't count as a pull.
  public String digestOf(String reference) throws IOException {
    var path = manifestPath(reference);
    return ask(
        capability(reference),
        host -> {
          try {
            return digest(host.ask("HEAD", path, MANIFESTS));
          } catch (RegistryException e) {
            if (e.mayBeForMethod()) {
              return digest(host.ask("GET", path, MANIFESTS));
            }
            throw e;
          }
        });
  }

  /// Returns the repository's tags from all pages, and fails rather than return a part of them.
  public List<String> tags() throws IOException {
    var path = "/" + image.repository() + "/tags/list?n=" + TAGS_PER_PAGE;
    var page = askRegistryFirst(host -> TagPage.read(host, host.address(path)));
    var tags = new ArrayList<String>();
    for (var pages = 1; ; pages++) {
      var next = page.next() != null ? page.next() : unlinkedPage(page, path, tags);
      tags.addAll(page.tags());
      if (tags.size() > TAGS_MAX || (next != null && pages == TAG_PAGES_MAX)) {
        throw new TagLimitException(
            "%s has more than the limit of %d tags or %d pages"
                .formatted(image.fullRepository(), TAGS_MAX, TAG_PAGES_MAX));
      }
      if (next == null) {
        return tags;
      }
      page = ask(List.of(page.host()), host -> TagPage.read(host, next));
    }
  }

  /// The `Link` header is optional, so a full page without one may not be the last. A registry that
  /// ignores `last` repeats its page.
  private static @Nullable URI unlinkedPage(TagPage page, String path, List<String> earlier) {
    return page.tags().size() == TAGS_PER_PAGE && !earlier.contains(page.tags().getLast())
        ? page.host().address(path + "&last=" + page.tags().getLast())
        : null;
  }

  /// A mirror may list only the tags that were pulled through it. It stands in for a registry that
  /// this node can't use, but not for one that is only busy.
  private TagPage askRegistryFirst(Question<TagPage> question) throws IOException {
    var able = able("resolve");
    var mirrors = able.stream().filter(client -> client.host().mirror()).toList();
    able.removeAll(mirrors);
    try {
      return ask(able, question);
    } catch (IOException e) {
      if (mirrors.isEmpty() || (e instanceof RegistryException refusal && refusal.stayedBusy())) {
        throw e;
      }
      try {
        return ask(mirrors, question);
      } catch (IOException ofMirror) {
        throw e instanceof RegistryException ? e : ofMirror;
      }
    }
  }

  private static String digest(RegistryResponse answer) {
    answer.discard();
    return answer.header("Docker-Content-Digest");
  }

  /// Reads a configuration. If the reader refuses it, the next host is asked.
  @Override
  public <T> T manifest(String reference, Reader<T> reader) throws IOException {
    return ask(
        capability(reference),
        host -> read(host.ask("GET", manifestPath(reference), MANIFESTS), reader));
  }

  /// Reads a configuration. If the reader refuses it, the next host is asked.
  @Override
  public <T> T config(Blob config, Reader<T> reader) throws IOException {
    return ask("pull", host -> read(host.ask("GET", blobPath(config), ANYTHING), reader));
  }

  private static <T> T read(RegistryResponse answer, Reader<T> reader) throws IOException {
    return reader.read(
        answer.document(DOCUMENT_BYTES_MAX), answer.header("Content-Type").split(";", 2)[0]);
  }

  @Override
  public InputStream layer(Blob layer, long offset) throws IOException {
    var headers =
        offset == 0 ? ANYTHING : Map.of("Accept", "*/*", "Range", "bytes=" + offset + "-");
    var answer = ask("pull", host -> host.ask("GET", blobPath(layer), headers));
    try {
      var body = answer.body();
      body.skipNBytes(answer.status() == 206 ? 0 : offset);
      return body;
    } catch (IOException e) {
      answer.close();
      throw e;
    }
  }

  /// Throws unless the registry accepts the login.
  void checkLogin() throws IOException {
    ask(hosts, host -> host.ask("GET", "/", ANYTHING)).close();
  }

  private String manifestPath(String reference) {
    return "/" + image.repository() + "/manifests/" + reference;
  }

  private String blobPath(Blob blob) {
    return "/" + image.repository() + "/blobs/" + blob.getDigest();
  }

  /// A digest has a colon, and a tag has none.
  private static String capability(String reference) {
    return reference.contains(":") ? "pull" : "resolve";
  }

  private interface Question<T> {
    T ask(RegistryHostClient host) throws IOException;
  }

  private List<RegistryHostClient> able(String capability) throws IOException {
    var able = new ArrayList<>(hosts);
    Collections.rotate(able, -preferred);
    able.removeIf(client -> !client.host().capabilities().contains(capability));
    if (able.isEmpty()) {
      throw new IOException(
          "hosts.toml gives no host of " + image.host() + " the capability " + capability);
    }
    return able;
  }

  private <T> T ask(String capability, Question<T> question) throws IOException {
    return ask(
        able(capability),
        host -> {
          var answer = question.ask(host);
          if (capability.equals("pull")) {
            preferred = hosts.indexOf(host);
          }
          return answer;
        });
  }

  /// A host that may answer after a pause.
  ///
  /// @param due in pauses since the first attempt
  private record Retry(RegistryHostClient host, int attempt, Duration due) {}

  /// Asks the hosts in turn, and then again those that may recover, each when its pause is over. If
  /// all fail, a refusal tells more than a host that is away.
  private <T> T ask(List<RegistryHostClient> able, Question<T> question) throws IOException {
    var waiting = new ArrayList<Retry>();
    able.forEach(host -> waiting.add(new Retry(host, 1, Duration.ZERO)));
    var paused = Duration.ZERO;
    var failure = new IOException("no host of " + image.host() + " was asked");
    while (!waiting.isEmpty()) {
      var next = waiting.removeFirst();
      pause(next.due.minus(paused));
      paused = next.due;
      try {
        return question.ask(next.host);
      } catch (IOException e) {
        var last = e;
        if (e instanceof RegistryException refusal
            ? refusal.isTemporary()
            : RegistryTransport.isBrokenOff(e)) {
          var pause = pauseAfter(e, next.attempt);
          if (next.attempt == ATTEMPTS) {
            last = new RegistryException(e, "gave up after " + ATTEMPTS + " attempts");
          } else if (paused.plus(pause).compareTo(patience) > 0) {
            last = new RegistryException(e, "try again in " + pause.toSeconds() + " s");
          } else {
            LOG.info("{}: {}; trying again in {} s", image, e.getMessage(), pause.toSeconds());
            waiting.add(new Retry(next.host, next.attempt + 1, paused.plus(pause)));
            waiting.sort(Comparator.comparing(Retry::due));
            continue;
          }
        }
        if (hosts.size() > 1) {
          LOG.info("{} from {}: {}", image, next.host.host().api(), last.getMessage());
        }
        if (last instanceof RegistryException || !(failure instanceof RegistryException)) {
          failure = last;
        }
      }
    }
    pause(Duration.ZERO);
    throw failure;
  }

  private static Duration pauseAfter(IOException failure, int attempt) {
    var asked = failure instanceof RegistryException refusal ? refusal.retryAfter() : null;
    return asked == null ? Duration.ofSeconds(attempt) : asked;
  }

  /// Pauses, and throws if the caller was interrupted, however short the pause.
  private void pause(Duration length) throws InterruptedIOException {
    try {
      if (!closed.await(length.toMillis(), TimeUnit.MILLISECONDS)) {
        return;
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    throw new InterruptedIOException("interrupted while asking for " + image);
  }

  /// Closes the connections.
  @Override
  public void close() {
    closed.countDown();
    hosts.forEach(RegistryHostClient::close);
  }
}
