package dev.skein.bench.assign;

import dev.skein.common.time.RealTime;
import dev.skein.manager.member.ca.CertificateRequest;
import dev.skein.manager.member.ca.JoinToken;
import dev.skein.manager.rpc.ManagerChannels;
import dev.skein.model.network.Networks;
import dev.skein.model.service.RuntimeKind;
import dev.skein.node.identity.CertificateEnrolment;
import dev.skein.node.identity.NodeTls;
import dev.skein.overlay.AttachRequest;
import dev.skein.overlay.TaskAddressAndPorts;
import dev.skein.overlay.TaskNetwork;
import dev.skein.proto.v1.IssueCertificateRequest;
import dev.skein.proto.v1.NetworkUpdate;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.PortConfig;
import dev.skein.worker.NodeDescriber;
import dev.skein.worker.agent.Agent;
import dev.skein.worker.agent.AgentConfig;
import dev.skein.worker.agent.AgentJournal;
import dev.skein.worker.agent.AgentListener;
import dev.skein.worker.agent.effect.MigrationTracker;
import io.grpc.Attributes;
import io.grpc.netty.NettyChannelBuilder;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Random;

/// A worker with a real agent, certificate, address and connection but simulated tasks and
/// networks.
@RealTime
record SimulatedWorker(ManagerChannels channels, Agent agent) implements AutoCloseable {
  private static final InstantSource CLOCK = InstantSource.system();

  /// Joins the cluster and connects.
  static SimulatedWorker join(int number, String manager, JoinToken token) throws IOException {
    var hostname = "simulated-" + number;
    var address = "127.89.%d.%d".formatted(number / 250, 1 + number % 250);
    var identity =
        CertificateEnrolment.join(
                manager,
                token,
                CertificateRequest.newKeyPair(),
                IssueCertificateRequest.newBuilder()
                    .setAvailability(NodeAvailability.NODE_AVAILABILITY_ACTIVE)
                    .setHostname(hostname)
                    .setAddr(address)
                    .build(),
                CLOCK,
                (target, tls) -> from(address, NettyChannelBuilder.forTarget(target, tls)))
            .identity();
    var credentials = new NodeTls(identity, CLOCK).channelCredentials();
    var channels =
        new ManagerChannels(credentials, channel -> from(address, channel).directExecutor());
    var processes = new SimulatedRuntime(RuntimeKind.PROCESS, CLOCK);
    var containers = new SimulatedRuntime(RuntimeKind.CONTAINER, CLOCK);
    var description =
        new NodeDescriber("bench", hostname, Map.of(), List.of(), List.of(processes, containers))
            .describe().toBuilder();
    description.addCapabilitiesBuilder().setName(Networks.OVERLAY_CAPABILITY).setAvailable(true);
    var agent =
        new Agent(
            new AgentConfig(
                identity.subject().nodeId(),
                address,
                List.of(manager),
                CLOCK,
                System::nanoTime,
                new Random(number),
                Thread.ofVirtual().factory()),
            channels::now,
            Map.of(processes.kind().id(), processes, containers.kind().id(), containers),
            new NoNetwork(),
            MigrationTracker.NONE,
            services -> {},
            AgentJournal.none(),
            description.build(),
            AgentListener.NONE);
    agent.start();
    return new SimulatedWorker(channels, agent);
  }

  private static NettyChannelBuilder from(String address, NettyChannelBuilder channel) {
    return channel.localSocketPicker(
        new NettyChannelBuilder.LocalSocketPicker() {
          @Override
          public SocketAddress createSocketAddress(SocketAddress remote, Attributes attributes) {
            return new InetSocketAddress(address, 0);
          }
        });
  }

  /// Reports usage. Every figure differs from the last, so that no view stays the same.
  void report(Random random) {
    var stats = NodeStats.newBuilder();
    var node = stats.getNodeBuilder();
    for (var id : agent.tasks().keySet()) {
      var task =
          stats
              .addTasksBuilder()
              .setTaskId(id)
              .setNanoCpus(random.nextInt(20_000_000))
              .setMemoryBytes(random.nextInt(20_000_000, 60_000_000));
      node.setNanoCpus(node.getNanoCpus() + task.getNanoCpus())
          .setMemoryBytes(node.getMemoryBytes() + task.getMemoryBytes());
    }
    agent.measured(stats.build());
  }

  @Override
  public void close() {
    agent.close();
    channels.close();
  }

  /// Confirms everything, and makes nothing.
  private static final class NoNetwork implements TaskNetwork {
    @Override
    public TaskAddressAndPorts attach(AttachRequest request) {
      return new TaskAddressAndPorts("127.0.0.1", request.ports());
    }

    @Override
    public void update(NetworkUpdate part, Runnable applied) {
      if (!part.getMore()) {
        applied.run();
      }
    }

    @Override
    public void adopt(String taskId, List<PortConfig> ports) {}

    @Override
    public void detach(String taskId) {}
  }
}
