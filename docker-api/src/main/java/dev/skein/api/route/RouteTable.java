package dev.skein.api.route;

import dev.skein.api.backend.ControlClient;
import dev.skein.api.backend.Host;
import dev.skein.api.backend.LocalContainers;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.backend.Monitor;
import dev.skein.api.backend.ServiceNames;
import dev.skein.api.http.ApiConfig;
import dev.skein.api.http.Route;
import dev.skein.api.route.container.ContainerRoutes;
import dev.skein.api.route.container.ExecRoutes;
import dev.skein.api.route.container.VolumeRoutes;
import dev.skein.api.route.image.ImageRoutes;
import dev.skein.api.route.image.RegistryRoutes;
import dev.skein.api.route.network.NetworkRoutes;
import dev.skein.api.route.service.ConfigRoutes;
import dev.skein.api.route.service.RearrangeRoutes;
import dev.skein.api.route.service.ServiceRoutes;
import dev.skein.api.route.service.StatsRoutes;
import dev.skein.api.route.service.TaskRoutes;
import dev.skein.api.route.swarm.BackupRoutes;
import dev.skein.api.route.swarm.NodeRoutes;
import dev.skein.api.route.swarm.SwarmRoutes;
import dev.skein.api.route.swarm.UpgradeRoutes;
import dev.skein.api.route.system.AuditRoutes;
import dev.skein.api.route.system.EventRoutes;
import dev.skein.api.route.system.Inventory;
import dev.skein.api.route.system.MonitorRoutes;
import dev.skein.api.route.system.SkeinRoutes;
import dev.skein.api.route.system.SupportRoutes;
import dev.skein.api.route.system.SystemRoutes;
import dev.skein.state.Kinds;
import io.grpc.Channel;
import java.time.InstantSource;
import java.util.List;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/// All routes of the API.
public final class RouteTable {
  private RouteTable() {}

  /// The routes of one daemon.
  ///
  /// @param control connects to the leader's control API from any manager
  /// @param random generates names for unnamed services
  public static List<Route> of(
      ApiConfig config,
      Channel control,
      LocalNode node,
      Monitor monitor,
      InstantSource clock,
      RandomGenerator random) {
    var client = new ControlClient(control, node, config.limits().callTimeout());
    var host = Host.read();
    var containers = new LocalContainers(node, random);
    var inventory = new Inventory(containers, node, clock);
    var audit = new AuditRoutes(node, monitor, clock);
    var tasks = new TaskRoutes(client, node);
    var served =
        Stream.of(
                new SystemRoutes(config, client, node, inventory, host, clock).routes(),
                new SwarmRoutes(client, node).routes(),
                new BackupRoutes(client, node, clock).routes(),
                new NodeRoutes(client, node).routes(),
                new NetworkRoutes(client, node, containers, clock).routes(),
                new ServiceRoutes(client, node, new ServiceNames(random)).routes(),
                new UpgradeRoutes(client).routes(),
                tasks.routes(),
                new SupportRoutes(node).routes(),
                new ImageRoutes(node).routes(),
                new RegistryRoutes(node).routes(),
                new ConfigRoutes(client, Kinds.CONFIG).routes(),
                new ConfigRoutes(client, Kinds.SECRET).routes(),
                new ContainerRoutes(containers, node, host, new ServiceNames(random), clock)
                    .routes(),
                inventory.routes(),
                new ExecRoutes(containers, node, client, control).routes(),
                new EventRoutes(client, node, clock).routes(),
                new StatsRoutes(client).routes(),
                new VolumeRoutes(node).routes(),
                MonitorRoutes.of(monitor),
                audit.routes(),
                new RearrangeRoutes(client).routes(),
                new SkeinRoutes(config, client, node, host, clock).routes())
            .flatMap(List::stream)
            .map(tasks::withTask)
            .map(audit::audited);
    return Stream.concat(served, UnsupportedRoutes.routes().stream()).toList();
  }
}
