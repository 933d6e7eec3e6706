package dev.skein.bench.assign;

import dev.skein.manager.member.ca.CertificateRequest;
import dev.skein.manager.member.ca.JoinToken;
import dev.skein.manager.rpc.ManagerChannels;
import dev.skein.model.RealTime;
import dev.skein.node.identity.CertificateEnrolment;
import dev.skein.node.identity.NodeTls;
import dev.skein.overlay.AttachRequest;
import dev.skein.overlay.TaskAddressAndPorts;
import dev.skein.overlay.TaskNetwork;
import dev.skein.proto.v1.IssueCertificateRequest;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.PortConfig;
import dev.skein.worker.NodeDescriber;
import dev.skein.worker.agent.Agent;
import dev.skein.worker.agent.AgentConfig;
import dev.skein.worker.agent.AgentJournal;
import dev.skein.worker.agent.AgentListener;
import dev.skein.worker.agent.effect.MigrationTracker;
import java.io.IOException;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Random;

/// A worker with a real agent, certificate and connection but simulated tasks.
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
            CLOCK);
    var channels = new ManagerChannels(new NodeTls(identity, CLOCK).channelCredentials());
    var runtime = new SimulatedRuntime(CLOCK);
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
            channels::to,
            Map.of(runtime.kind().id(), runtime),
            new NoPorts(),
            MigrationTracker.NONE,
            services -> {},
            AgentJournal.none(),
            new NodeDescriber("bench", hostname, Map.of(), List.of(), List.of(runtime)).describe(),
            AgentListener.NONE);
    agent.start();
    return new SimulatedWorker(channels, agent);
  }

  boolean isConnected() {
    return agent.isConnected();
  }

  /// Tasks assigned to this worker.
  int tasks() {
    return agent.tasks().size();
  }

  @Override
  public void close() {
    agent.close();
    channels.close();
  }

  /// The tasks publish nothing.
  private static final class NoPorts implements TaskNetwork {
    @Override
    public TaskAddressAndPorts attach(AttachRequest request) {
      return new TaskAddressAndPorts("127.0.0.1", List.of());
    }

    @Override
    public void adopt(String taskId, List<PortConfig> ports) {}

    @Override
    public void detach(String taskId) {}
  }
}
