package dev.skein.api.endpoint.image;

import static dev.skein.api.operation.AccessLevel.ADMIN;
import static dev.skein.api.operation.AccessLevel.DEPLOY;
import static dev.skein.api.operation.AccessLevel.VIEW;
import static dev.skein.api.operation.Operation.operation;

import dev.skein.api.backend.ByteStreams;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.StreamedBody;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.AuditMode;
import dev.skein.api.operation.Operation;
import dev.skein.common.time.Times;
import dev.skein.proto.v1.BlobDigests;
import dev.skein.proto.v1.CommitImageRequest;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.ImageRemoval;
import dev.skein.proto.v1.StoredImage;
import dev.skein.proto.v1.StoredImageList;
import dev.skein.state.ImageTags;
import dev.skein.state.StoredImages;
import io.grpc.StatusException;
import java.io.EOFException;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;
import java.util.zip.GZIPInputStream;
import java.util.zip.ZipException;

/// `/skein/v1/images` and `/skein/v1/blobs`: the images that the cluster keeps.
public record ClusterImageEndpoints(ClusterImageIngest images) {
  public List<Operation<?, ?>> operations() {
    return List.of(
        operation("POST /skein/v1/blobs/missing", "blob.missing", DEPLOY)
            .takes(BlobDigests.class)
            .audited(AuditMode.NEVER)
            .answers(BlobDigests.class, this::missing),
        operation("PUT /skein/v1/blobs/{digest}?gzip", "blob.upload", DEPLOY)
            .takesBytes("application/octet-stream")
            .answersEmpty(201, this::upload),
        operation("POST /skein/v1/images?deployment", "image.commit", DEPLOY)
            .takes(CommitImageRequest.class)
            .answers(
                StoredImage.class,
                request -> images.commit(request.body(), request.flag("deployment"))),
        operation("GET /skein/v1/images?name&tag&inputs", "image.stored", VIEW)
            .answers(StoredImageList.class, this::list),
        operation("POST /skein/v1/images/prune?filters", "image.collect", ADMIN)
            .answers(ImageRemoval.class, request -> images.prune(request.filters())));
  }

  private void upload(ApiRequest<?> request) throws IOException {
    var body = ByteStreams.of(StreamedBody.current());
    try {
      images.upload(
          request.parameter("digest"),
          request.flag("gzip") ? new GZIPInputStream(body, 64 << 10) : body);
    } catch (ZipException | EOFException _) {
      throw ApiException.badRequest("the body is no complete gzip stream");
    }
  }

  private BlobDigests missing(ApiRequest<BlobDigests> request)
      throws IOException, StatusException, InterruptedException {
    var missing = images.missing(request.body().getDigestsList());
    return BlobDigests.newBuilder().addAllDigests(missing).build();
  }

  /// Lists the images, newest first. With `tag` or `inputs`, lists only those that have one of
  /// these tags or build inputs, and of their tags only the requested ones.
  private StoredImageList list(ApiRequest<?> request) throws StatusException, InterruptedException {
    var state = images.latest();
    var name = request.query("name");
    var named = name == null ? null : StoredImages.find(state, name);
    var tags = ClusterImageIngest.fullNames(request.values("tag"));
    var hasTag = ImageTags.hasAnyOf(tags);
    var inputs = request.values("inputs");
    var isSearch = !request.values("tag").isEmpty() || !inputs.isEmpty();
    Predicate<Image> chosen =
        image ->
            (name == null || (named != null && named.getId().equals(image.getId())))
                && (!isSearch
                    || hasTag.test(image)
                    || image.getBuildInputsList().stream().anyMatch(inputs::contains));
    var list = StoredImageList.newBuilder();
    var retention = state.clusterOrEmpty().getSpec().getImageRetention();
    if (retention != 0) {
      list.setImageRetention(retention);
    }
    images.seen(state, chosen).stream()
        .sorted(Comparator.comparing(Image::getCreatedAt, Times::compare).reversed())
        .forEach(image -> {
          var shown = isSearch ? ImageTags.among(image, tags) : ImageTags.all(image);
          list.addImages(ClusterImageIngest.view(state, image, shown));
        });
    return list.build();
  }
}
