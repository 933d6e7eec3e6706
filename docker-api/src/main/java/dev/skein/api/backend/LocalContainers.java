package dev.skein.api.backend;

import com.google.protobuf.Empty;
import dev.skein.api.http.ApiException;
import dev.skein.proto.v1.ContainerInfo;
import dev.skein.proto.v1.ContainerRef;
import dev.skein.proto.v1.ContainersGrpc;
import dev.skein.proto.v1.ContainersGrpc.ContainersBlockingV2Stub;
import io.grpc.StatusException;
import java.util.HexFormat;
import java.util.List;
import java.util.random.RandomGenerator;

/// Calls this node's service for containers. Thread-safe.
public final class LocalContainers {
  private static final int ID_BYTES = 32;

  private final LocalNode node;
  private final RandomGenerator random;

  public LocalContainers(LocalNode node, RandomGenerator random) {
    this.node = node;
    this.random = random;
  }

  /// For one call.
  ///
  /// @throws dev.skein.api.http.ApiException 503 outside a swarm
  public ContainersBlockingV2Stub call() {
    return ContainersGrpc.newBlockingV2Stub(node.requireLocal());
  }

  /// The newest first; none outside a swarm.
  public List<ContainerInfo> all() throws StatusException {
    return node.local() == null
        ? List.of()
        : call().list(Empty.getDefaultInstance()).getContainersList();
  }

  /// One container by its id, its name, or a unique prefix of its id.
  public ContainerInfo inspect(String ref) throws StatusException {
    if (node.local() == null) {
      // `docker inspect` goes on to other kinds only after a 404.
      throw ApiException.notFound("No such container: " + ref);
    }
    return call().inspect(ref(ref));
  }

  public static ContainerRef ref(String ref) {
    return ContainerRef.newBuilder().setRef(ref).build();
  }

  /// 64 hex digits, like Docker's ids.
  public synchronized String newId() {
    var bytes = new byte[ID_BYTES];
    random.nextBytes(bytes);
    return HexFormat.of().formatHex(bytes);
  }
}
