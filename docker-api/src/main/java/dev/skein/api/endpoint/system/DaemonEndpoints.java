package dev.skein.api.endpoint.system;

import static dev.skein.api.http.ApiException.unavailable;
import static dev.skein.api.operation.AccessLevel.ADMIN;
import static dev.skein.api.operation.AccessLevel.KEYS;
import static dev.skein.api.operation.Operation.operation;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.api.backend.ControlClient;
import dev.skein.api.backend.HostInfo;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.http.ApiConfig;
import dev.skein.api.http.ApiVersion;
import dev.skein.api.http.Response;
import dev.skein.api.json.ProtoJson;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.Operation;
import dev.skein.api.operation.ReplyFormat;
import dev.skein.common.time.Times;
import dev.skein.host.jvm.HeapUse;
import dev.skein.host.process.MemoryUse;
import dev.skein.proto.v1.BundleFile;
import dev.skein.proto.v1.DaemonInfo;
import dev.skein.proto.v1.Diagnosis;
import dev.skein.proto.v1.ReplicaDigest;
import dev.skein.state.SnapshotCodec;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;

/// `/skein/v1/`: a daemon's information about itself beyond Docker's API. Every daemon answers, in
/// any state, but only a manager has a `state`.
public record DaemonEndpoints(
    ApiConfig config, ControlClient control, LocalNode node, HostInfo host, Instant startedAt) {
  public List<Operation<?, ?>> operations() {
    return List.of(
        operation("GET /skein/v1/node", "system.daemon", ADMIN)
            .answers(DaemonInfo.class, _ -> daemon()),
        operation("GET /skein/v1/state", "swarm.state", ADMIN)
            .answers(ReplicaDigest.class, this::state),
        operation("GET /skein/v1/doctor?brief", "system.doctor", ADMIN)
            .answers(Diagnosis.class, this::diagnosis),
        operation("GET /skein/v1/support-bundle", "support-bundle.inspect", KEYS)
            .answers(
                ReplyFormat.views(BundleFile.class),
                _ -> new Response.Stream(ReplyFormat.JSON, this::bundle)));
  }

  /// This node and its daemon: versions, capabilities with the reasons for missing ones, memory.
  private DaemonInfo daemon() {
    var heap = HeapUse.now();
    return DaemonInfo.newBuilder()
        .setVersion(config.version())
        .setApiVersion(ApiVersion.MAX.toString())
        .setJavaVersion(Runtime.version().toString())
        .setOperatingSystem(host.operatingSystem())
        .setKernelVersion(host.kernelVersion())
        .setStateDirectory(config.stateDirectory().toString())
        .setPid(ProcessHandle.current().pid())
        .setStartedAt(Times.timestamp(startedAt))
        .setMemory(
            DaemonInfo.Memory.newBuilder()
                .setResidentBytes(MemoryUse.SELF.residentBytes())
                .setAnonymousBytes(MemoryUse.SELF.anonymousBytes())
                .setProportionalBytes(MemoryUse.SELF.proportionalBytes())
                .setHeapUsedBytes(heap.usedBytes())
                .setHeapCommittedBytes(heap.committedBytes())
                .setHeapMaxBytes(Runtime.getRuntime().maxMemory()))
        .setDescription(node.description())
        .setSwarm(node.info())
        .build();
  }

  /// The index and digest of this manager's own replica: managers at the same index have the same
  /// digest. Works without a leader, as it asks no other manager.
  private ReplicaDigest state(ApiRequest<?> request) {
    control.requireManager();
    var replica = node.replica();
    if (replica == null) {
      throw unavailable("This node is not a swarm manager (any more).");
    }
    request.answerAt(replica.index());
    return ReplicaDigest.newBuilder()
        .setIndex(replica.index())
        .setDigest(SnapshotCodec.digest(replica))
        .build();
  }

  /// A brief diagnosis has only failures and warnings, because each node passes some twenty checks.
  private Diagnosis diagnosis(ApiRequest<?> request) {
    var all = node.support().diagnose();
    if (!request.flag("brief")) {
      return all;
    }
    var brief = Diagnosis.newBuilder().setPassedCount(0);
    for (var finding : all.getFindingsList()) {
      if (finding.getPassed()) {
        brief.setPassedCount(brief.getPassedCount() + 1);
      } else if (finding.getSeverity() != Diagnosis.Severity.SEVERITY_SKIPPED) {
        brief.addFindings(finding);
      }
    }
    return brief.build();
  }

  /// Writes a JSON array file by file, so that the client keeps the first files if this daemon
  /// dies.
  private void bundle(Response.Sink sink) throws IOException, InterruptedException {
    var separator = new AtomicReference<>("");
    sink.write("[".getBytes(UTF_8));
    node.support()
        .bundle(file ->
            sink.write((separator.getAndSet(",") + ProtoJson.toJson(file)).getBytes(UTF_8)));
    sink.write("]".getBytes(UTF_8));
  }
}
