package dev.skein.api.endpoint.image;

import static dev.skein.api.operation.AccessLevel.ADMIN;
import static dev.skein.api.operation.AccessLevel.VIEW;
import static dev.skein.api.operation.Operation.operation;
import static java.util.Objects.requireNonNull;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.skein.api.backend.HostInfo;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.ErrorResponses;
import dev.skein.api.http.Response;
import dev.skein.api.json.ProtoJson;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.Operation;
import dev.skein.api.operation.ReplyFormat;
import dev.skein.host.oci.NodeImages;
import dev.skein.model.image.ImageFilter;
import dev.skein.model.image.ImageName;
import dev.skein.proto.v1.ApiError;
import dev.skein.proto.v1.ImageDetail;
import dev.skein.proto.v1.ImageInfo;
import dev.skein.proto.v1.ImageQuery;
import dev.skein.proto.v1.ImageRef;
import dev.skein.proto.v1.ImageRemoval;
import dev.skein.proto.v1.ImagesGrpc;
import dev.skein.proto.v1.PullLine;
import dev.skein.proto.v1.RegistryRequest;
import dev.skein.state.StoredImages;
import io.grpc.Channel;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.stub.BlockingClientCall;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;

/// `/images`: the images of this node, and on a manager also those of the cluster, whose names win.
/// Reading them needs no leader.
public record ImageEndpoints(LocalNode node, ClusterImageIngest cluster, InstantSource clock) {
  /// Fields of an image's configuration, with the names that Docker's API gives them.
  private static final Map<String, String> INSPECTED =
      new TreeMap<>(
          Map.of(
              "architecture",
              "Architecture",
              "variant",
              "Variant",
              "os",
              "Os",
              "author",
              "Author",
              "config",
              "Config"));

  public List<Operation<?, ?>> operations() {
    return Stream.concat(own().stream(), archives().operations().stream()).toList();
  }

  private ImageArchiveEndpoints archives() {
    return new ImageArchiveEndpoints(node, cluster);
  }

  private List<Operation<?, ?>> own() {
    return List.of(
        operation("GET /images/json?filters", "image.list", VIEW)
            .answers(ReplyFormat.list(ImageInfo.class), this::list),
        operation(
                "POST /images/create?fromImage&tag&platform&fromSrc&repo&changes",
                "image.create",
                ADMIN)
            .answers(ReplyFormat.lines(PullLine.class), this::create),
        operation("POST /images/prune?filters", "image.prune", ADMIN)
            .answers(ImageRemoval.class, request -> images().prune(query(request))),
        operation("GET /images/{name...}/json", "image.inspect", ADMIN)
            .answers(ReplyFormat.view(ImageDetail.class), this::inspect),
        operation("DELETE /images/{name...}?force", "image.remove", ADMIN)
            .answers(ReplyFormat.list(ImageRemoval.Step.class), this::remove));
  }

  private ImagesGrpc.ImagesBlockingV2Stub images() {
    return ImagesGrpc.newBlockingV2Stub(node.requireLocal());
  }

  private static ImageQuery query(ApiRequest<?> request) {
    return ImageQuery.newBuilder().addAllFilters(request.filters()).build();
  }

  /// A node's images, as Docker lists them.
  public static List<ImageInfo> summaries(Channel local, ImageQuery query) throws StatusException {
    return ImagesGrpc.newBlockingV2Stub(local).list(query).getImagesList().stream()
        .map(ImageEndpoints::summary)
        .toList();
  }

  private static ImageInfo summary(ImageInfo image) {
    return image.toBuilder().setParentId("").setVirtualSize(image.getSize()).build();
  }

  /// Only admins see the node's own images.
  private List<ImageInfo> list(ApiRequest<?> request) throws StatusException, InterruptedException {
    var stored = cluster.seen(cluster.replica(), _ -> true);
    if (stored.isEmpty() && ADMIN.isGranted()) {
      return summaries(node.requireLocal(), query(request));
    }
    var all = new LinkedHashMap<String, ImageInfo>();
    var taken = new HashSet<String>();
    for (var image : stored) {
      var info = summary(ClusterImageIngest.info(image));
      all.put(info.getId(), info);
      taken.addAll(info.getRepoTagsList());
    }
    List<ImageInfo> ofNode =
        ADMIN.isGranted()
            ? summaries(node.requireLocal(), ImageQuery.getDefaultInstance())
            : List.of();
    for (var local : ofNode) {
      var tags = local.getRepoTagsList().stream().filter(tag -> !taken.contains(tag)).toList();
      var own = local.toBuilder().clearRepoTags().addAllRepoTags(tags).build();
      all.merge(own.getId(), own, (known, _) -> merged(own, known));
    }
    var sorted =
        all.values().stream()
            .sorted(Comparator.comparingLong(ImageInfo::getCreated).reversed())
            .toList();
    return ApiException.parsed(() ->
        sorted.stream()
            .filter(ImageFilter.of(request.filters(), sorted, clock.instant()))
            .toList());
  }

  /// A node's image with the names that it has in the cluster.
  private static ImageInfo merged(ImageInfo local, ImageInfo stored) {
    return local.toBuilder()
        .clearRepoTags()
        .addAllRepoTags(union(stored.getRepoTagsList(), local.getRepoTagsList()))
        .clearRepoDigests()
        .addAllRepoDigests(union(stored.getRepoDigestsList(), local.getRepoDigestsList()))
        .build();
  }

  private static List<String> union(List<String> first, List<String> second) {
    return Stream.concat(first.stream(), second.stream()).distinct().toList();
  }

  /// The image with its configuration.
  private ImageInfo get(String name) throws IOException, StatusException {
    var stored = StoredImages.find(cluster.replica(), name);
    if (stored == null) {
      return images().get(ImageRef.newBuilder().setRef(name).build());
    }
    var info = ClusterImageIngest.info(stored);
    try {
      return merged(images().get(ImageRef.newBuilder().setRef(stored.getId()).build()), info);
    } catch (StatusException notHere) {
      var config = new ImageDocuments(stored.getId(), cluster).config();
      return info.toBuilder().setDocument(config.toString()).build();
    }
  }

  private Response inspect(ApiRequest<?> request) throws IOException, StatusException {
    var image = get(request.parameter("name"));
    var document = JsonParser.parseString(image.getDocument()).getAsJsonObject();
    var json = ProtoJson.toJson(image);
    json.keySet().retainAll(Set.of("Id", "RepoTags", "RepoDigests", "Size"));
    json.addProperty("Created", Instant.ofEpochSecond(image.getCreated()).toString());
    INSPECTED.forEach((own, dockers) -> {
      if (document.has(own)) {
        json.add(dockers, document.get(own));
      }
    });
    if (document.get("rootfs") instanceof JsonObject files) {
      var layers = new JsonObject();
      layers.addProperty("Type", "layers");
      layers.add("Layers", files.get("diff_ids"));
      json.add("RootFS", layers);
    }
    return Response.json(json);
  }

  private List<ImageRemoval.Step> remove(ApiRequest<?> request)
      throws StatusException, InterruptedException {
    var ref =
        ImageRef.newBuilder().setRef(request.parameter("name")).setForce(request.flag("force"));
    var stored = StoredImages.find(cluster.replica(), ref.getRef());
    if (stored == null) {
      return images().remove(ref.build()).getImagesDeletedList();
    }
    var steps = cluster.remove(ref.build()).getImagesDeletedList();
    steps.forEach(this::repeatHere);
    return steps;
  }

  /// Otherwise the node's own copy would appear in the place of the cluster's image.
  private void repeatHere(ImageRemoval.Step step) {
    var ref = ImageRef.newBuilder().setRef(step.getUntagged() + step.getDeleted()).build();
    try {
      if (step.getDeleted().isEmpty() || images().get(ref).getRepoTagsCount() == 0) {
        var _ = images().remove(ref);
      }
    } catch (StatusException _) {
      // The node has no copy, or its copy is in use.
    }
  }

  private Response.Body create(ApiRequest<?> request) throws Exception {
    return request.query("fromSrc") == null
        ? pull(request)
        : ImageArchiveEndpoints.explained(() -> archives().importFiles(request));
  }

  /// Unpacks the cluster's image of this name on a manager, unless the node has it under the name.
  public static void unpackStored(LocalNode node, String ref)
      throws StatusException, InterruptedException {
    var state = node.replica();
    var stored = state == null ? null : StoredImages.find(state, ref);
    if (stored == null) {
      return;
    }
    var images = ImagesGrpc.newBlockingV2Stub(node.requireLocal());
    try {
      if (images.get(ImageRef.newBuilder().setRef(ref).build()).getId().equals(stored.getId())) {
        return;
      }
    } catch (StatusException _) {
      // The node lacks the image, or the pull says what is wrong.
    }
    var isId = StoredImages.find(requireNonNull(state), ImageName.parse(ref)) == null;
    var name = isId ? NodeImages.UNTAGGED + "@" + stored.getId() : ref;
    var call = images.pull(RegistryRequest.newBuilder().setName(name).build());
    while (call.hasNext()) {
      var _ = call.read();
    }
  }

  /// As with Docker, a failure before the first line is the response's status, and a later failure
  /// is its last line.
  private Response.Body pull(ApiRequest<?> request) throws StatusException, InterruptedException {
    var call =
        images()
            .pull(
                RegistryRequest.newBuilder()
                    .setName(pulled(request))
                    .setAuth(RegistryEndpoints.auth(request))
                    .build());
    var first = firstLine(call);
    return sink -> {
      try {
        for (var line = first; line != null; line = call.read()) {
          sink.write(line(PullLine.newBuilder().setStatus(line.getStatus())));
        }
      } catch (StatusException e) {
        var message = ErrorResponses.message(e.getStatus());
        var detail = ApiError.newBuilder().setMessage(message);
        sink.write(line(PullLine.newBuilder().setError(message).setErrorDetail(detail)));
      } finally {
        call.cancel("the answer has ended", null);
      }
    };
  }

  /// A registry's refusal is answered with 404. After a 401, `docker pull` hides the message and
  /// waits for a user's name, even without a terminal.
  private static <T> T firstLine(BlockingClientCall<?, T> call)
      throws StatusException, InterruptedException {
    try {
      return call.read();
    } catch (StatusException e) {
      if (e.getStatus().getCode() == Status.Code.UNAUTHENTICATED) {
        throw ApiException.notFound(ErrorResponses.message(e.getStatus()));
      }
      throw e;
    }
  }

  private static String pulled(ApiRequest<?> request) {
    var name = request.query("fromImage");
    if (name == null) {
      throw ApiException.badRequest("fromImage is missing: name the image to pull");
    }
    var platform = request.query("platform");
    if (platform != null
        && !platform.equals(HostInfo.OS)
        && !platform.startsWith(HostInfo.PLATFORM)) {
      throw ApiException.badRequest(
          "this node pulls images for " + HostInfo.PLATFORM + ", not for " + platform);
    }
    var tag = request.query("tag");
    return tag == null
        ? name
        : name.replaceFirst("(:[\\w.-]+)?(@.*)?$", "") + (tag.contains(":") ? "@" : ":") + tag;
  }

  private static byte[] line(PullLine.Builder line) {
    return (ProtoJson.toJson(line.build()) + "\r\n").getBytes(StandardCharsets.UTF_8);
  }
}
