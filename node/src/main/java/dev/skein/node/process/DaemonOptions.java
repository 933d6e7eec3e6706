package dev.skein.node.process;

import dev.skein.api.http.ApiConfig;
import dev.skein.proto.v1.FirewallBypass;
import dev.skein.proto.v1.GenericResource;
import dev.skein.proto.v1.NodePort;
import dev.skein.worker.runtime.DockerSocket;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The daemon's command-line options.
///
/// @param socket the control socket
/// @param apiTls serves the API over TLS as well; null for the socket only
/// @param metrics serves metrics and health checks over TCP as well; null for the socket only
/// @param dashboard the page's loopback address; null for the default
/// @param dataRoot directory of all state
/// @param hostname the node's name in the swarm
/// @param labels engine labels, for placement
/// @param genericResources resources besides CPU and memory, for reservations
/// @param reservedPorts the ports that are left to other programs
/// @param dockerSocket when containers get the daemon's socket in place of Docker's
/// @param allowPrivileged whether containers may be privileged or see the node's processes
/// @param allowEmulation whether virtual machines may run without KVM
/// @param firewallBypass which published ports bypass the input rules of the host's firewall
/// @param transferPort where other nodes get images; 0 for any free port
/// @param transferRate bytes per second that the node sends them at most; 0 for no limit
/// @param remoteUpgrade whether managers may replace this node's program
/// @param forceNewCluster whether a manager with a damaged log goes on alone with the intact part
/// @param programs directories to search for tasks' programs, after the system's
public record DaemonOptions(
    Path socket,
    ApiConfig.@Nullable Tls apiTls,
    @Nullable InetSocketAddress metrics,
    @Nullable InetSocketAddress dashboard,
    Path dataRoot,
    String hostname,
    Map<String, String> labels,
    List<GenericResource> genericResources,
    List<NodePort> reservedPorts,
    DockerSocket.Mode dockerSocket,
    boolean allowPrivileged,
    boolean allowEmulation,
    FirewallBypass firewallBypass,
    int transferPort,
    long transferRate,
    boolean remoteUpgrade,
    boolean forceNewCluster,
    List<Path> programs) {}
