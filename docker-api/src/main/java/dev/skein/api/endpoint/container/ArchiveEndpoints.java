package dev.skein.api.endpoint.container;

import static dev.skein.api.operation.AccessLevel.ADMIN;
import static dev.skein.api.operation.Operation.operation;

import com.google.gson.JsonObject;
import dev.skein.api.backend.LocalContainers;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.Response;
import dev.skein.api.http.StreamedBody;
import dev.skein.api.json.ProtoJson;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.Operation;
import dev.skein.api.operation.ReplyFormat;
import dev.skein.proto.v1.ArchivePart;
import dev.skein.proto.v1.ContainerPath;
import dev.skein.proto.v1.PathStat;
import io.grpc.StatusException;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.List;
import java.util.Map;

/// `/containers/{id}/archive`: `docker cp`.
public record ArchiveEndpoints(LocalContainers containers) {
  private static final String TAR = "application/x-tar";
  private static final int PERMISSIONS = 0777;

  /// The bits of Go's `FileMode` by the type in a mode of stat(2): FIFO, character device,
  /// directory, block device, link and socket.
  private static final Map<Integer, Long> TYPES =
      Map.of(
          1,
          1L << 25,
          2,
          (1L << 26) | (1L << 21),
          4,
          1L << 31,
          6,
          1L << 26,
          10,
          1L << 27,
          12,
          1L << 24);

  /// The bits of Go's `FileMode` for set-user-ID, set-group-ID and sticky.
  private static final Map<Integer, Long> FLAGS =
      Map.of(04000, 1L << 23, 02000, 1L << 22, 01000, 1L << 20);

  public List<Operation<?, ?>> operations() {
    return List.of(
        operation("GET /containers/{id}/archive?path", "container.copy-out", ADMIN)
            .answers(ReplyFormat.bytes(TAR), this::copyOut),
        operation(
                "PUT /containers/{id}/archive?path&noOverwriteDirNonDir&copyUIDGID",
                "container.archive",
                ADMIN)
            .takesBytes(TAR)
            .answersEmpty(200, this::copyIn));
  }

  private static ContainerPath path(ApiRequest<?> request) {
    var path = request.query("path");
    if (path == null) {
      throw ApiException.badRequest("path is missing: name a path in the container");
    }
    return ContainerPath.newBuilder().setRef(request.parameter("id")).setPath(path).build();
  }

  private Response copyOut(ApiRequest<?> request) throws StatusException, InterruptedException {
    if (request.isHead()) {
      return new Response.Stream(TAR, header(containers.call().statPath(path(request))), _ -> {});
    }
    var parts = containers.call().copyOut(path(request));
    return new Response.Stream(
        TAR,
        header(parts.read().getStat()),
        sink -> {
          for (var part = parts.read(); part != null; part = parts.read()) {
            sink.write(part.getData().toByteArray());
          }
        });
  }

  private static Map<String, String> header(PathStat stat) {
    var mode = (stat.getMode() & PERMISSIONS) | TYPES.getOrDefault(stat.getMode() >> 12, 0L);
    for (var flag : FLAGS.entrySet()) {
      mode |= (stat.getMode() & flag.getKey()) == 0 ? 0 : flag.getValue();
    }
    var json = new JsonObject();
    json.addProperty("name", stat.getName());
    json.addProperty("size", stat.getSize());
    json.addProperty("mode", mode);
    json.addProperty("mtime", ProtoJson.rfc3339(stat.getMtime()));
    json.addProperty("linkTarget", stat.getLinkTarget());
    return Map.of(
        "X-Docker-Container-Path-Stat",
        Base64.getEncoder().encodeToString(json.toString().getBytes(StandardCharsets.UTF_8)));
  }

  private void copyIn(ApiRequest<?> request) throws StatusException, InterruptedException {
    var body = StreamedBody.current();
    var target =
        path(request).toBuilder()
            .setKeepTypes(request.flag("noOverwriteDirNonDir"))
            .setToUser(request.flag("copyUIDGID"));
    var part = ArchivePart.newBuilder().setTarget(target).build();
    var call = containers.call().copyIn();
    while (call.write(part)) {
      part = ArchivePart.newBuilder().setData(body.read()).build();
      if (part.getData().isEmpty()) {
        call.halfClose();
        break;
      }
    }
    call.read();
  }
}
