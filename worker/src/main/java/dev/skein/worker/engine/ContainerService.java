package dev.skein.worker.engine;

import static dev.skein.worker.local.BlockingCalls.perform;

import com.google.protobuf.Empty;
import dev.skein.common.text.InputChecks;
import dev.skein.host.cgroup.TaskUsage;
import dev.skein.proto.v1.ArchivePart;
import dev.skein.proto.v1.ContainerConnection;
import dev.skein.proto.v1.ContainerInfo;
import dev.skein.proto.v1.ContainerList;
import dev.skein.proto.v1.ContainerPath;
import dev.skein.proto.v1.ContainerProcesses;
import dev.skein.proto.v1.ContainerRef;
import dev.skein.proto.v1.ContainerRemoval;
import dev.skein.proto.v1.ContainerRename;
import dev.skein.proto.v1.ContainerResize;
import dev.skein.proto.v1.ContainerSignal;
import dev.skein.proto.v1.ContainerState;
import dev.skein.proto.v1.ContainerStats;
import dev.skein.proto.v1.ContainerUpdate;
import dev.skein.proto.v1.ContainerWait;
import dev.skein.proto.v1.ContainerWarnings;
import dev.skein.proto.v1.ContainersGrpc;
import dev.skein.proto.v1.Event;
import dev.skein.proto.v1.EventsRequest;
import dev.skein.proto.v1.LogsRequest;
import dev.skein.proto.v1.LogsResponse;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkUpdate;
import dev.skein.proto.v1.PathStat;
import dev.skein.worker.local.BlockingCalls;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.runtime.container.ContainerAccess;
import dev.skein.worker.runtime.container.ContainerRuntime;
import dev.skein.worker.runtime.log.LogOptions;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.time.InstantSource;
import java.util.Set;
import java.util.concurrent.LinkedBlockingQueue;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The node's containers, for its own API.
final class ContainerService extends ContainersGrpc.ContainersImplBase {
  private static final Logger LOG = LoggerFactory.getLogger(ContainerService.class);
  private final NodeContainers containers;
  private final ContainerRuntime runtime;
  private final ContainerStops stops;
  private final DockerCpService copies;
  private final InstantSource clock;

  ContainerService(NodeContainers containers, InstantSource clock) {
    this.containers = containers;
    this.clock = clock;
    runtime = containers.runtime();
    stops = new ContainerStops(containers, runtime);
    copies = new DockerCpService(containers);
  }

  private ContainerInfo running(String ref) throws InterruptedException {
    var container = containers.find(ref);
    if (!container.getState().getRunning()) {
      throw BlockingCalls.conflict("container " + container.getId() + " is not running");
    }
    return container;
  }

  private void change(StreamObserver<Empty> caller, String ref, OneOffContainers.Change change) {
    perform(caller, () -> change(ref, change));
  }

  private void change(String ref, OneOffContainers.Change change)
      throws IOException, RuntimeRejection, InterruptedException {
    var id = containers.find(ref).getId();
    if (!ContainerAccess.isOneOff(id)) {
      throw BlockingCalls.conflict(
          "container " + ref + " belongs to a service: update the service instead");
    }
    containers.oneOffs().change(id, change);
  }

  @Override
  public void list(Empty request, StreamObserver<ContainerList> caller) {
    BlockingCalls.answer(
        caller, () -> ContainerList.newBuilder().addAllContainers(containers.all()).build());
  }

  @Override
  public void inspect(ContainerRef request, StreamObserver<ContainerInfo> caller) {
    BlockingCalls.answer(caller, () -> withPaths(containers.find(request.getRef())));
  }

  private ContainerInfo withPaths(ContainerInfo container) {
    var info =
        container.toBuilder().setLogPath(runtime.access().outputFile(container.getId()).toString());
    for (var mount : info.getMountsBuilderList()) {
      try {
        if (!mount.getName().isEmpty()) {
          mount.setSource(runtime.volumes().get(mount.getName()).getMountpoint());
        }
      } catch (NoSuchFileException e) {
        // The volume is made when the container starts.
      } catch (IOException e) {
        // Clients inspect a container before they read its log or enter it, so the call must
        // succeed.
        LOG.warn("container {} is shown without a volume's path: {}", info.getId(), e.getMessage());
      }
    }
    return info.build();
  }

  @Override
  public void create(ContainerInfo request, StreamObserver<ContainerWarnings> caller) {
    BlockingCalls.answer(
        caller,
        () ->
            ContainerWarnings.newBuilder()
                .addAllWarnings(containers.oneOffs().create(request, clock.instant()))
                .build());
  }

  @Override
  public void start(ContainerRef request, StreamObserver<Empty> caller) {
    change(caller, request.getRef(), containers.runs()::start);
  }

  @Override
  public void stop(ContainerSignal request, StreamObserver<Empty> caller) {
    perform(caller, () -> stops.stop(containers.find(request.getRef()), request));
  }

  /// A task's container only stops: its service replaces it.
  @Override
  public void restart(ContainerSignal request, StreamObserver<Empty> caller) {
    perform(
        caller,
        () -> {
          var found = containers.find(request.getRef());
          if (!ContainerAccess.isOneOff(found.getId()) && found.getState().getRunning()) {
            stops.halt(found, request);
            return;
          }
          change(
              found.getId(),
              container -> {
                stops.halt(container, request);
                containers.runs().start(container);
                containers.events().publish(container, "restart");
              });
        });
  }

  @Override
  public void kill(ContainerSignal request, StreamObserver<Empty> caller) {
    perform(caller, () -> stops.kill(running(request.getRef()), request));
  }

  @Override
  public void remove(ContainerRemoval request, StreamObserver<Empty> caller) {
    perform(
        caller,
        () -> {
          var found = containers.findToRemove(request.getRef());
          if (ContainerAccess.isOneOff(found.getId())) {
            change(
                found.getId(),
                container ->
                    containers
                        .oneOffs()
                        .remove(removable(container, request), request.getVolumes()));
            containers.runs().forget(found.getId());
          } else {
            runtime.remove(removable(found, request).getId());
          }
        });
  }

  private static ContainerInfo removable(ContainerInfo container, ContainerRemoval request) {
    if (container.getState().getRunning() && !request.getForce()) {
      throw BlockingCalls.conflict(
          "cannot remove container \"%s\": container is running: stop it first, or force the removal"
              .formatted(container.getName()));
    }
    return container;
  }

  @Override
  public void rename(ContainerRename request, StreamObserver<Empty> caller) {
    change(
        caller,
        request.getRef(),
        container -> containers.oneOffs().rename(container.getId(), request.getName()));
  }

  @Override
  public void update(ContainerUpdate request, StreamObserver<Empty> caller) {
    change(
        caller,
        request.getRef(),
        container ->
            containers.oneOffs().setRestartPolicy(container.getId(), request.getRestartPolicy()));
  }

  @Override
  public void resize(ContainerResize request, StreamObserver<Empty> caller) {
    perform(
        caller,
        () -> runtime.access().resize(running(request.getRef()).getId(), request.getSize()));
  }

  @Override
  public void connect(ContainerConnection request, StreamObserver<Empty> caller) {
    change(
        caller,
        request.getContainer(),
        container -> {
          var wanted = ContainerEndpoints.with(container, request, containers.bridges());
          containers.oneOffs().reconnect(container.getId(), wanted);
        });
  }

  @Override
  public void disconnect(ContainerConnection request, StreamObserver<Empty> caller) {
    change(
        caller,
        request.getContainer(),
        container -> {
          var wanted =
              ContainerEndpoints.without(container, request.getNetwork(), containers.bridges());
          containers.oneOffs().reconnect(container.getId(), wanted);
        });
  }

  @Override
  public void top(ContainerRef request, StreamObserver<ContainerProcesses> caller) {
    BlockingCalls.answer(
        caller,
        () ->
            ContainerStatsReader.processes(
                runtime.access().processes(running(request.getRef()).getId())));
  }

  @Override
  public void stats(ContainerRef request, StreamObserver<ContainerStats> caller) {
    BlockingCalls.answer(
        caller,
        () -> {
          var container = containers.find(request.getRef());
          var usage =
              container.getState().getRunning() ? runtime.usage(container.getId()) : TaskUsage.NONE;
          return ContainerStatsReader.stats(container, usage, clock.instant());
        });
  }

  @Override
  public void await(ContainerWait request, StreamObserver<ContainerState> caller) {
    BlockingCalls.stream(
        caller,
        sink -> waitFor(containers.find(request.getRef()).getId(), request.getCondition(), sink));
  }

  private void waitFor(String id, String condition, BlockingCalls.Sink<ContainerState> sink)
      throws InterruptedException {
    InputChecks.require(
        Set.of("not-running", "next-exit", "removed").contains(condition),
        "invalid condition " + condition);
    var happened = new LinkedBlockingQueue<Event>();
    try (var _ = containers.events().subscribe(id, happened::add)) {
      var state = containers.find(id).getState();
      sink.send(state);
      var over = condition.equals("not-running") && (!state.getRunning() || state.getRestarting());
      while (!over) {
        var event = happened.take();
        var died = event.getAction().equals("die");
        if (died) {
          state =
              ContainerState.newBuilder()
                  .setExitCode(Integer.parseInt(event.getAttributesOrThrow("exitCode")))
                  .build();
        }
        over = event.getAction().equals("destroy") || (died && !condition.equals("removed"));
      }
      sink.send(state);
    }
  }

  @Override
  public void logs(LogsRequest request, StreamObserver<LogsResponse> caller) {
    BlockingCalls.stream(
        caller,
        sink -> {
          if (runtime.access().find(request.getRef()).isEmpty()) {
            return;
          }
          try (var reader = runtime.logs(request.getRef(), LogOptions.of(request.getOptions()))) {
            for (var batch = reader.nextEntries(); !batch.isEmpty(); batch = reader.nextEntries()) {
              var lines = LogsResponse.newBuilder();
              batch.forEach(entry -> lines.addLines(entry.toLine()));
              sink.send(lines.build());
            }
          }
        });
  }

  @Override
  public void events(EventsRequest request, StreamObserver<Event> caller) {
    BlockingCalls.stream(caller, sink -> containers.events().stream(request, sink));
  }

  @Override
  public void statPath(ContainerPath request, StreamObserver<PathStat> caller) {
    BlockingCalls.answer(caller, () -> copies.stat(request));
  }

  @Override
  public void copyOut(ContainerPath request, StreamObserver<ArchivePart> caller) {
    BlockingCalls.stream(caller, sink -> copies.copyOut(request, sink));
  }

  @Override
  public StreamObserver<ArchivePart> copyIn(StreamObserver<Empty> caller) {
    return copies.copyIn(caller);
  }

  @Override
  public void listNetworks(Empty request, StreamObserver<NetworkUpdate> caller) {
    BlockingCalls.answer(caller, () -> containers.bridges().withMembers(containers.all()));
  }

  @Override
  public void createNetwork(Network request, StreamObserver<Empty> caller) {
    perform(caller, () -> containers.bridges().create(request, clock.instant()));
  }

  @Override
  public void removeNetwork(Network request, StreamObserver<Empty> caller) {
    perform(caller, () -> containers.bridges().remove(request.getId()));
  }
}
