package dev.skein.api.endpoint;

import static dev.skein.api.operation.AccessLevel.OPEN;
import static dev.skein.api.operation.AccessLevel.VIEW;
import static dev.skein.api.operation.Operation.operation;

import com.google.protobuf.Struct;
import dev.skein.api.access.LeaderlessLogins;
import dev.skein.api.backend.ComposeReader;
import dev.skein.api.backend.ControlClient;
import dev.skein.api.backend.DaemonMonitor;
import dev.skein.api.backend.HostInfo;
import dev.skein.api.backend.LocalContainers;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.backend.ServiceNameGenerator;
import dev.skein.api.endpoint.access.AuditEndpoints;
import dev.skein.api.endpoint.access.TokenEndpoints;
import dev.skein.api.endpoint.access.UserEndpoints;
import dev.skein.api.endpoint.alert.ChannelEndpoints;
import dev.skein.api.endpoint.capacity.CapacityEndpoints;
import dev.skein.api.endpoint.capacity.RearrangeEndpoints;
import dev.skein.api.endpoint.capacity.StatsEndpoints;
import dev.skein.api.endpoint.container.ArchiveEndpoints;
import dev.skein.api.endpoint.container.ContainerEndpoints;
import dev.skein.api.endpoint.container.ExecEndpoints;
import dev.skein.api.endpoint.dashboard.DashboardEndpoints;
import dev.skein.api.endpoint.dashboard.DashboardViewEndpoints;
import dev.skein.api.endpoint.dashboard.LabEndpoints;
import dev.skein.api.endpoint.dashboard.SpecPatchEndpoints;
import dev.skein.api.endpoint.image.ClusterImageEndpoints;
import dev.skein.api.endpoint.image.ClusterImageIngest;
import dev.skein.api.endpoint.image.ImageEndpoints;
import dev.skein.api.endpoint.image.OutdatedImageEndpoints;
import dev.skein.api.endpoint.image.RecentLookupFailures;
import dev.skein.api.endpoint.image.RegistryEndpoints;
import dev.skein.api.endpoint.log.RouteLogStream;
import dev.skein.api.endpoint.network.NetworkEndpoints;
import dev.skein.api.endpoint.problem.ProblemEndpoints;
import dev.skein.api.endpoint.route.RouteEndpoints;
import dev.skein.api.endpoint.service.ConfigEndpoints;
import dev.skein.api.endpoint.service.ConvergenceEndpoints;
import dev.skein.api.endpoint.service.ServiceEndpoints;
import dev.skein.api.endpoint.service.TaskEndpoints;
import dev.skein.api.endpoint.stack.ComposeEndpoints;
import dev.skein.api.endpoint.stack.StackEndpoints;
import dev.skein.api.endpoint.swarm.BackupEndpoints;
import dev.skein.api.endpoint.swarm.ExceptionEndpoints;
import dev.skein.api.endpoint.swarm.NodeEndpoints;
import dev.skein.api.endpoint.swarm.SwarmEndpoints;
import dev.skein.api.endpoint.swarm.UpgradeEndpoints;
import dev.skein.api.endpoint.system.DaemonEndpoints;
import dev.skein.api.endpoint.system.EventEndpoints;
import dev.skein.api.endpoint.system.MonitorEndpoints;
import dev.skein.api.endpoint.system.NodeInventory;
import dev.skein.api.endpoint.system.SystemEndpoints;
import dev.skein.api.endpoint.volume.ClusterVolumeEndpoints;
import dev.skein.api.endpoint.volume.VolumeBackupEndpoints;
import dev.skein.api.endpoint.volume.VolumeEndpoints;
import dev.skein.api.http.ApiConfig;
import dev.skein.api.http.PathPattern;
import dev.skein.api.http.Response;
import dev.skein.api.operation.AccessGate;
import dev.skein.api.operation.OpenApi;
import dev.skein.api.operation.Operation;
import dev.skein.api.operation.ReplyFormat;
import dev.skein.model.access.Principals;
import dev.skein.state.Kinds;
import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;

/// The table of all operations of the API.
public final class OperationTable {
  private OperationTable() {}

  /// Returns the endpoints of one daemon.
  ///
  /// @param control connects to the leader's control API from any manager
  /// @param random generates names for unnamed services
  public static List<PathPattern> of(
      ApiConfig config,
      Channel control,
      LocalNode node,
      DaemonMonitor monitor,
      DashboardEndpoints.Page dashboard,
      LeaderlessLogins leaderless,
      ComposeReader compose,
      InstantSource clock,
      RandomGenerator random) {
    var gate = new AccessGate(node, monitor, clock);
    var leader = ClientInterceptors.intercept(control, Principals.vouching(gate::principal));
    var client = new ControlClient(leader, node, config.limits().callTimeout());
    var host = HostInfo.read();
    var names = new ServiceNameGenerator(random);
    var containers = new LocalContainers(node, random);
    var inventory = new NodeInventory(containers, node, clock);
    var tasks = new TaskEndpoints(client, node);
    var images = new ClusterImageIngest(client, node, clock);
    var table = new ArrayList<Operation<?, ?>>();
    table.addAll(new SystemEndpoints(config, client, node, inventory, host, clock).operations());
    table.addAll(new SwarmEndpoints(client, node).operations());
    table.addAll(new BackupEndpoints(client, node, clock).operations());
    table.addAll(new NodeEndpoints(client, node).operations());
    table.addAll(new NetworkEndpoints(client, node, containers, clock).operations());
    var failedLookups = new RecentLookupFailures(clock);
    table.addAll(new ServiceEndpoints(client, node, names, failedLookups).operations());
    table.addAll(new ConvergenceEndpoints(client).operations());
    table.addAll(new StackEndpoints(client).operations());
    table.addAll(new RouteEndpoints(client).operations());
    table.add(new RouteLogStream(client, clock).operation());
    table.addAll(new ExceptionEndpoints(client).operations());
    table.addAll(new ProblemEndpoints(client, node).operations());
    table.addAll(new UpgradeEndpoints(client).operations());
    table.addAll(tasks.operations());
    table.addAll(new ImageEndpoints(node, images, clock).operations());
    table.addAll(new ClusterImageEndpoints(images).operations());
    table.addAll(new OutdatedImageEndpoints(client).operations());
    var registry = new RegistryEndpoints(node, images, failedLookups);
    table.addAll(registry.operations());
    table.addAll(new DashboardViewEndpoints(client).operations());
    table.addAll(new SpecPatchEndpoints(client, registry).operations());
    table.addAll(new ComposeEndpoints(client, registry, compose, clock).operations());
    table.addAll(new ConfigEndpoints(client, Kinds.CONFIG).operations());
    table.addAll(new ConfigEndpoints(client, Kinds.SECRET).operations());
    table.addAll(new ContainerEndpoints(containers, node, tasks, host, names, clock).operations());
    table.addAll(new ArchiveEndpoints(containers).operations());
    table.addAll(inventory.operations());
    table.addAll(new ExecEndpoints(containers, node, client, leader).operations());
    table.addAll(new EventEndpoints(client, node, clock).operations());
    table.addAll(new StatsEndpoints(client).operations());
    table.addAll(new CapacityEndpoints(client).operations());
    table.addAll(new VolumeEndpoints(node).operations());
    table.addAll(new ClusterVolumeEndpoints(client).operations());
    table.addAll(new VolumeBackupEndpoints(client).operations());
    table.addAll(new MonitorEndpoints(monitor).operations(VIEW));
    table.addAll(new DashboardEndpoints(client, monitor, dashboard, leaderless).operations());
    table.addAll(new AuditEndpoints(monitor).operations());
    table.addAll(new UserEndpoints(client).operations());
    table.addAll(new ChannelEndpoints(client).operations());
    table.addAll(new TokenEndpoints(client).operations());
    var lab = System.getenv(LabEndpoints.SOCKET_VARIABLE);
    table.addAll(new LabEndpoints(lab, node, monitor).operations());
    table.addAll(new RearrangeEndpoints(client).operations());
    table.addAll(new DaemonEndpoints(config, client, node, host, clock.instant()).operations());
    table.add(
        operation("GET /skein/openapi.json", "system.openapi", OPEN)
            .answers(
                ReplyFormat.view(Struct.class),
                _ -> Response.json(OpenApi.of(table, config.version()))));
    table.addAll(UnsupportedEndpoints.operations());
    return gate.routes(table);
  }
}
