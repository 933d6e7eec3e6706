package dev.skein.cli.image;

import dev.skein.cli.client.DaemonAddress;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.format.HumanUnits;
import dev.skein.host.oci.ArchiveWriter;
import dev.skein.host.oci.Blob;
import dev.skein.host.oci.PackedImage;
import dev.skein.proto.v1.BlobDigests;
import dev.skein.proto.v1.CommitImageRequest;
import dev.skein.proto.v1.StoredImage;
import dev.skein.proto.v1.StoredImageList;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.zip.Deflater;
import java.util.zip.GZIPOutputStream;

/// Brings images to the cluster. Thread-safe while nothing else uses the client.
public final class ImageUploader {
  /// A manager may fetch blobs from other nodes, unpack them, and wait for a second copy.
  public static final int COMMIT_SECONDS = 900;

  /// The daemon closes a connection that is idle for three minutes, as during a build.
  private static final long IDLE_NANOS = 60_000_000_000L;

  private final EngineClient client;
  private final BuildProgress activity;
  private final LongSupplier nanoTime;
  private final boolean forDeployment;
  private long usedAt;

  /// @param forDeployment whether the cluster's image retention may remove the pushed tags
  public ImageUploader(
      EngineClient client, BuildProgress activity, LongSupplier nanoTime, boolean forDeployment) {
    this.forDeployment = forDeployment;
    this.client = client;
    this.activity = activity;
    this.nanoTime = nanoTime;
    usedAt = nanoTime.getAsLong();
  }

  private EngineClient connected() throws IOException {
    if (nanoTime.getAsLong() - usedAt > IDLE_NANOS) {
      client.close();
    }
    usedAt = nanoTime.getAsLong();
    return client;
  }

  /// See [ClusterImageLookup#find].
  public synchronized StoredImageList find(Collection<String> tags, List<String> inputs)
      throws IOException {
    return ClusterImageLookup.find(connected(), tags, inputs);
  }

  public synchronized Set<String> missing(Collection<String> digests) throws IOException {
    var asked = BlobDigests.newBuilder().addAllDigests(digests).build();
    return new HashSet<>(
        connected()
            .post("/skein/v1/blobs/missing", asked, BlobDigests.getDefaultInstance())
            .getDigestsList());
  }

  /// Uploads the blobs that the cluster lacks, and commits the image with its tags.
  ///
  /// @param name for the user
  /// @param inputs the digest of what it was made from, or ""
  public synchronized StoredImage push(String name, PackedImage image, String inputs)
      throws IOException {
    var missing = missing(image.blobs().stream().map(Blob::digest).toList());
    var blobs = image.blobs().stream().filter(blob -> missing.contains(blob.digest())).toList();
    var meter = begin(name, blobs);
    for (var blob : blobs) {
      upload(blob, meter);
    }
    var committed = commit(image.top().digest(), image.tags(), inputs);
    var layers =
        image.manifests().stream()
            .flatMap(each -> each.layers().stream())
            .map(Blob::digest)
            .distinct()
            .toList();
    activity.say(
        "%s: pushed %d of %d layers (%s)"
            .formatted(
                name,
                layers.stream().filter(missing::contains).count(),
                layers.size(),
                HumanUnits.bytes(meter.total)));
    return committed;
  }

  /// Uploads a blob. An uncompressed layer is compressed on its way to another host.
  private void upload(Blob blob, Meter meter) throws IOException {
    var gzip =
        blob.mediaType().endsWith(".tar") && !(client.endpoint() instanceof DaemonAddress.Unix);
    var _ =
        client.transmit(
            "PUT",
            "/skein/v1/blobs/" + blob.digest() + (gzip ? "?gzip=1" : ""),
            out -> {
              try (var body = gzip ? new QuickGzip(out) : out) {
                Blob.copy(blob.content(), meter.counting(body));
              }
            });
  }

  /// At the default level, compressing would be slower than most networks.
  private static final class QuickGzip extends GZIPOutputStream {
    QuickGzip(OutputStream out) throws IOException {
      super(out, 64 << 10);
      def.setLevel(Deflater.BEST_SPEED);
    }
  }

  synchronized StoredImage commit(String digest, List<String> tags, String inputs)
      throws IOException {
    var request =
        CommitImageRequest.newBuilder().setDigest(digest).addAllTags(tags).setBuildInputs(inputs);
    var route = "/skein/v1/images" + (forDeployment ? "?deployment=1" : "");
    var image =
        client.patiently(
            COMMIT_SECONDS,
            () -> connected().post(route, request.build(), StoredImage.getDefaultInstance()));
    // An image with known inputs can be rebuilt, and a single node would warn at each deployment.
    image.getWarningsList().stream()
        .filter(warning -> inputs.isEmpty() || !warning.endsWith("no other node can keep one"))
        .forEach(activity::warn);
    return image;
  }

  /// Sends a whole image to a node that is no manager.
  public synchronized void load(String name, PackedImage image) throws IOException {
    var meter = begin(name, image.blobs());
    // The node unpacks it before it answers: a second more for each 8 MiB.
    var seconds = COMMIT_SECONDS + (int) (meter.total >> 23);
    EngineClient.Content archive =
        out -> ArchiveWriter.write(List.of(image), "", meter.counting(out));
    var _ = connected().patiently(seconds, () -> client.transmit("POST", "/images/load", archive));
  }

  private Meter begin(String name, List<Blob> blobs) throws IOException {
    var bytes = blobs.stream().mapToLong(Blob::size).sum();
    if (client.endpoint() instanceof DaemonAddress.Tcp && NativeCrypto.useFor(bytes)) {
      client.close();
    }
    return new Meter(name, bytes);
  }

  /// Shows the progress of one image.
  private final class Meter {
    private final String name;
    private final long total;
    private long done;

    Meter(String name, long total) {
      this.name = name;
      this.total = total;
    }

    OutputStream counting(OutputStream stream) {
      return new FilterOutputStream(stream) {
        @Override
        public void write(byte[] bytes, int offset, int length) throws IOException {
          out.write(bytes, offset, length);
          done += length;
          activity.progress(name + ": pushing", done, total);
        }
      };
    }
  }
}
