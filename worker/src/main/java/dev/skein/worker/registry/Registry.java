package dev.skein.worker.registry;

import dev.skein.model.ImageName;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.net.HttpURLConnection;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// One repository of a registry, by the protocol that Docker's and OCI's registries share. Safe for
/// any thread; its calls block, but not on a registry that has fallen silent.
public final class Registry {

  /// Docker's limit for a manifest; configurations of images get the same.
  static final int DOCUMENT_BYTES_MAX = 4 << 20;

  private static final Logger LOG = LoggerFactory.getLogger(Registry.class);

  private final ImageName image;
  private final List<HostClient> hosts;

  /// The host that answered last. It is asked first, so that a dead mirror costs its time once.
  private volatile int preferred;

  Registry(ImageName image, List<HostClient> hosts) {
    this.image = image;
    this.hosts = hosts;
  }

  /// An answer whose body is to be read and closed.
  ///
  /// @param offset of the body's first byte in the whole
  public record Answer(HttpURLConnection connection, InputStream body, long offset)
      implements AutoCloseable {

    public String header(String name) {
      var value = connection.getHeaderField(name);
      return value == null ? "" : value;
    }

    /// The body, which must be a small document.
    public byte[] document() throws IOException {
      var bytes = body.readNBytes(DOCUMENT_BYTES_MAX + 1);
      if (bytes.length > DOCUMENT_BYTES_MAX) {
        throw new IOException(
            connection.getURL() + " is longer than the limit of " + DOCUMENT_BYTES_MAX + " bytes");
      }
      return bytes;
    }

    @Override
    public void close() throws IOException {
      body.close();
    }
  }

  /// The digest that the image's tag has now, or "" when the registry does not tell without sending
  /// the manifest.
  public String currentDigest() throws IOException {
    try (var answer = ask("HEAD", "/manifests/" + image.reference(), 0)) {
      return answer.header("Docker-Content-Digest");
    }
  }

  /// The manifest or index of a tag or digest.
  public Answer manifest(String reference) throws IOException {
    return ask("GET", "/manifests/" + reference, 0);
  }

  /// A configuration or layer from `offset` on, or from an earlier one: see [Answer#offset].
  public Answer blob(String digest, long offset) throws IOException {
    return ask("GET", "/blobs/" + digest, offset);
  }

  /// Asks the hosts in turn. If all fail, a refusal tells more than a host that is away.
  private Answer ask(String method, String path, long offset) throws IOException {
    // A digest has a colon, and a tag has none.
    var capability = path.contains(":") ? "pull" : "resolve";
    var failure =
        new IOException(
            "hosts.toml gives no host of " + image.host() + " the capability " + capability);
    var first = preferred;
    for (var i = 0; i < hosts.size() && !Thread.currentThread().isInterrupted(); i++) {
      var index = (first + i) % hosts.size();
      var client = hosts.get(index);
      if (client.host().capabilities().contains(capability)) {
        try {
          var answer = client.ask(method, "/" + image.repository() + path, offset);
          if (capability.equals("pull")) {
            preferred = index;
          }
          return answer;
        } catch (IOException e) {
          if (hosts.size() > 1) {
            LOG.info("{} from {}: {}", image, client.host().api(), e.getMessage());
          }
          if (e instanceof RegistryException || !(failure instanceof RegistryException)) {
            failure = e;
          }
        }
      }
    }
    throw Thread.currentThread().isInterrupted()
        ? new InterruptedIOException("interrupted while asking for " + image)
        : failure;
  }
}
