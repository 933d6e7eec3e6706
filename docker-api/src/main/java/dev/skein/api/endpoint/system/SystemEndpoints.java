package dev.skein.api.endpoint.system;

import static dev.skein.api.operation.AccessLevel.OPEN;
import static dev.skein.api.operation.AccessLevel.VIEW;
import static dev.skein.api.operation.Operation.operation;

import com.google.protobuf.Empty;
import dev.skein.api.backend.ControlClient;
import dev.skein.api.backend.HostInfo;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.endpoint.swarm.SwarmInfo;
import dev.skein.api.http.ApiConfig;
import dev.skein.api.http.ApiVersion;
import dev.skein.api.http.Response;
import dev.skein.api.json.ProtoJson;
import dev.skein.api.operation.Operation;
import dev.skein.api.operation.ReplyFormat;
import dev.skein.common.time.Times;
import dev.skein.model.network.Lans;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.LocalNodeInfo;
import dev.skein.proto.v1.SystemInfo;
import dev.skein.proto.v1.VersionInfo;
import java.time.InstantSource;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.TreeMap;

/// `/_ping`, `/version` and `/info`: the daemon and its host, in or out of a swarm.
public record SystemEndpoints(
    ApiConfig config,
    ControlClient control,
    LocalNode node,
    NodeInventory inventory,
    HostInfo host,
    InstantSource clock) {
  /// The reported drivers. Portainer's forms offer only these. Most nodes never need these
  /// capabilities, so their lack is no warning.
  private static final List<String> SELDOM_NEEDED =
      List.of(RuntimeKind.VM.id(), Vms.capability(Vms.TPM), Vms.capability(Vms.SECURE_BOOT));

  private static final SystemInfo.Plugins DRIVERS =
      SystemInfo.Plugins.newBuilder()
          .addVolume("local")
          .addNetwork("overlay")
          .addNetwork(Lans.MACVLAN)
          .addNetwork(Lans.BRIDGE)
          .addAllLog(List.of("json-file", "local"))
          .build();

  public List<Operation<?, ?>> operations() {
    return List.of(
        operation("GET /_ping", "system.ping", OPEN)
            .answers(ReplyFormat.bytes("text/plain"), _ -> ping()),
        operation("GET /version", "system.version", OPEN)
            .answers(VersionInfo.class, _ -> version()),
        operation("GET /info", "system.info", VIEW)
            .answers(ReplyFormat.view(SystemInfo.class), _ -> info()));
  }

  private Response ping() {
    var headers = new LinkedHashMap<String, String>();
    headers.put("Cache-Control", "no-cache, no-store, must-revalidate");
    headers.put("Pragma", "no-cache");
    headers.put("Swarm", swarmHeader(node.info()));
    return new Response.Text(200, "OK", headers);
  }

  private static String swarmHeader(LocalNodeInfo info) {
    return switch (info.getLocalNodeState()) {
      case LOCAL_NODE_STATE_ACTIVE ->
          info.getControlAvailable() ? "active/manager" : "active/worker";
      case LOCAL_NODE_STATE_PENDING -> "pending";
      case LOCAL_NODE_STATE_ERROR -> "error";
      case LOCAL_NODE_STATE_LOCKED -> "locked";
      case LOCAL_NODE_STATE_INACTIVE, UNRECOGNIZED -> "inactive";
    };
  }

  private VersionInfo version() {
    var version =
        VersionInfo.newBuilder()
            .setApiVersion(ApiVersion.MAX.toString())
            .setMinApiVersion(ApiVersion.MIN.toString())
            .setOs(HostInfo.OS)
            .setArch(HostInfo.ARCHITECTURE)
            .setKernelVersion(host.kernelVersion())
            .setPlatform(VersionInfo.Product.newBuilder().setName("Skein"))
            .setVersion(config.version());
    var engine = version.addComponentsBuilder().setName("Engine").setVersion(config.version());
    engine
        .getDetailsBuilder()
        .setApiVersion(version.getApiVersion())
        .setMinApiVersion(version.getMinApiVersion())
        .setOs(version.getOs())
        .setArch(version.getArch())
        .setKernelVersion(version.getKernelVersion());
    version.addComponentsBuilder().setName("Java").setVersion(Runtime.version().toString());
    return version.build();
  }

  private Response info() throws InterruptedException {
    var description = node.description();
    var id = node.info().getNodeId();
    var info =
        SystemInfo.newBuilder()
            .setId(id.isEmpty() ? description.getHostname() : id)
            .setName(description.getHostname())
            .setServerVersion(config.version())
            .setOperatingSystem(host.operatingSystem())
            .setOsType(HostInfo.OS)
            .setArchitecture(description.getPlatform().getArchitecture())
            .setKernelVersion(host.kernelVersion())
            .setNcpu(host.processors())
            .setMemTotal(description.getResources().getMemoryBytes())
            .setDockerRootDir(config.stateDirectory().toString())
            .setSystemTime(Times.timestamp(clock.instant()))
            .setDefaultRuntime(RuntimeKind.PROCESS.id())
            .setPlugins(DRIVERS)
            .setLiveRestoreEnabled(true);
    new TreeMap<>(description.getEngine().getLabelsMap())
        .forEach((name, value) -> info.addLabels(name + "=" + value));
    for (var capability : description.getCapabilitiesList()) {
      if (!capability.getAvailable()) {
        if (!SELDOM_NEEDED.contains(capability.getName())) {
          info.addWarnings("WARNING: no " + capability.getName() + ": " + capability.getReason());
        }
      } else if (RuntimeKind.named(capability.getName()).isPresent()) {
        info.putRuntimes(capability.getName(), Empty.getDefaultInstance());
      }
    }
    if (description.hasVm()) {
      info.setVm(description.getVm());
    }
    if (info.containsRuntimes(RuntimeKind.CONTAINER.id())) {
      info.setDriver("overlayfs").setLoggingDriver("json-file").setCgroupDriver("cgroupfs");
      inventory.count(info);
    }
    var json = ProtoJson.toJson(info.build());
    json.add("Swarm", new SwarmInfo(control, node).json());
    return Response.json(json);
  }
}
