package dev.skein.overlay;

import dev.skein.common.net.Cidr;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.SandboxRecord;
import dev.skein.proto.v1.SandboxRecord.Link;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/// Names the links of a task's namespace. Pure.
final class SandboxLinks {
  private SandboxLinks() {}

  /// The record with these links. Those that it has already keep their names and come first.
  ///
  /// @throws NetworkRejection if the subnets of two networks overlap
  static SandboxRecord replace(SandboxRecord before, List<Link> wanted) throws NetworkRejection {
    var links = new ArrayList<Link>();
    for (var old : before.getLinksList()) {
      same(wanted, old)
          .ifPresent(link -> links.add(link.toBuilder().setName(old.getName()).build()));
    }
    for (var link : wanted) {
      if (same(links, link).isEmpty()) {
        requireApart(links, link.getNetwork());
        var name =
            IntStream.iterate(before.getBridged() ? 1 : 0, i -> i + 1)
                .mapToObj(i -> "eth" + i)
                .filter(free -> links.stream().noneMatch(other -> other.getName().equals(free)))
                .findFirst()
                .orElseThrow();
        links.add(link.toBuilder().setName(name).build());
      }
    }
    return before.toBuilder().clearLinks().addAllLinks(links).build();
  }

  private static Optional<Link> same(List<Link> links, Link link) {
    return links.stream()
        .filter(each -> each.getNetwork().getId().equals(link.getNetwork().getId()))
        .filter(each -> each.getAddressesList().equals(link.getAddressesList()))
        .findFirst();
  }

  private static void requireApart(List<Link> others, Network network) throws NetworkRejection {
    for (var other : others) {
      if (subnets(network).anyMatch(own -> subnets(other.getNetwork()).anyMatch(own::overlaps))) {
        throw new NetworkRejection(
            "the subnets of networks %s and %s overlap, so one task can't join both"
                .formatted(other.getNetwork().getSpec().getName(), network.getSpec().getName()));
      }
    }
  }

  private static Stream<Cidr> subnets(Network network) {
    return network.getSubnetsList().stream().map(config -> Cidr.parse(config.getSubnet()));
  }
}
