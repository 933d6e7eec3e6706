package dev.skein.worker;

import dev.skein.proto.v1.FirewallBypass;
import dev.skein.proto.v1.GenericResource;
import dev.skein.proto.v1.NodePort;
import dev.skein.worker.neighbour.HostSurvey;
import dev.skein.worker.runtime.DockerSocket;
import java.net.InetAddress;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;
import java.util.random.RandomGenerator;

/// The settings and dependencies of a worker.
///
/// @param nodeId this node's id in the cluster
/// @param daemonId separates the daemons of one machine; stays the same when a daemon restarts
/// @param address where other nodes reach this node's tasks and mesh
/// @param dataAddress where other nodes send the traffic of overlay networks
/// @param everyAddress whether published ports are served on all addresses of the machine; false
///   when other nodes share the machine
/// @param meshDescriptorsMax file descriptors for the clients of published ports
/// @param directory where the worker keeps its journal and its tasks, absolute
/// @param managers `host:port` of managers
/// @param hostname the user's choice; "" for the machine's name
/// @param version this program's version
/// @param labels the engine's labels
/// @param genericResources the node's resources besides CPU and memory
/// @param programs directories where tasks of the process runtime find programs, after the system's
///   own
/// @param reservedPorts the ports that are left to other programs
/// @param dockerSocket when containers get the daemon's socket in place of Docker's
/// @param allowPrivileged whether containers may be privileged or see the node's processes
/// @param allowEmulation whether virtual machines may run without KVM
/// @param firewallBypass which published ports bypass the input rules of the host's firewall
/// @param clock dates events and times waits; must not jump
/// @param nanoTime a monotonic clock in nanoseconds
public record WorkerConfig(
    String nodeId,
    String daemonId,
    InetAddress address,
    InetAddress dataAddress,
    boolean everyAddress,
    int meshDescriptorsMax,
    Path directory,
    List<String> managers,
    String hostname,
    String version,
    Map<String, String> labels,
    List<GenericResource> genericResources,
    List<Path> programs,
    List<NodePort> reservedPorts,
    DockerSocket dockerSocket,
    boolean allowPrivileged,
    boolean allowEmulation,
    FirewallBypass firewallBypass,
    InstantSource clock,
    LongSupplier nanoTime,
    RandomGenerator random) {

  public WorkerConfig {
    managers = List.copyOf(managers);
    labels = Map.copyOf(labels);
    genericResources = List.copyOf(genericResources);
    programs = List.copyOf(programs);
    reservedPorts = List.copyOf(reservedPorts);
  }

  HostSurvey newSurvey() {
    return new HostSurvey(reservedPorts, everyAddress ? null : address, dockerSocket, nanoTime);
  }
}
