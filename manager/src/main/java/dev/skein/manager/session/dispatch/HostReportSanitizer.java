package dev.skein.manager.session.dispatch;

import dev.skein.common.net.Cidr;
import dev.skein.common.net.NumericAddress;
import dev.skein.manager.session.feed.ReportSanitizer;
import dev.skein.model.node.NodePorts;
import dev.skein.proto.v1.NodeHost;
import dev.skein.proto.v1.NodePort;
import java.net.InetAddress;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Validates and limits what a node says of its host, by the rules of [ReportSanitizer].
final class HostReportSanitizer {
  private HostReportSanitizer() {}

  static NodeHost host(ReportSanitizer intake, NodeHost told) {
    return NodeHost.newBuilder()
        .addAllReservedPorts(ports(intake, told.getReservedPortsList()))
        .addAllBusyPorts(ports(intake, told.getBusyPortsList()))
        .addAllNetworks(
            told.getNetworksList().stream()
                .limit(NodePorts.LISTED_MAX)
                .flatMap(HostReportSanitizer::network)
                .toList())
        .setOtherDockerSocket(told.getOtherDockerSocket())
        .build();
  }

  private static List<NodePort> ports(ReportSanitizer intake, List<NodePort> told) {
    return intake.some("ports of the host", told, HostReportSanitizer::port, each -> each);
  }

  private static @Nullable NodePort port(NodePort told) {
    if (!NodePorts.isPort(told.getPort())
        || !List.of(NodePorts.TCP, NodePorts.UDP).contains(told.getProtocol())) {
      return null;
    }
    return NodePort.newBuilder()
        .setProtocol(told.getProtocol())
        .setPort(told.getPort())
        .setAddress(
            NumericAddress.parse(told.getAddress()).map(InetAddress::getHostAddress).orElse(""))
        .setSshd(told.getSshd())
        .setId(NodePorts.isId(told.getId()) ? told.getId() : "")
        .build();
  }

  private static Stream<String> network(String told) {
    try {
      return Stream.of(Cidr.parse(told).toString());
    } catch (IllegalArgumentException e) {
      return Stream.empty();
    }
  }
}
