package dev.skein.manager.dashboard;

import static dev.skein.proto.v1.Condition.CONDITION_UNSPECIFIED;

import dev.skein.common.text.UserText;
import dev.skein.manager.network.NetworkCatalog;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.model.route.Routes;
import dev.skein.model.task.FileReference;
import dev.skein.model.volume.NodePaths;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkAttachmentConfig;
import dev.skein.proto.v1.ResourceRow;
import dev.skein.proto.v1.ResourceRows;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.ViewQuery;
import dev.skein.state.Kind;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.StringJoiner;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.stream.Stream;

/// Builds the views of networks, volumes, configs and secrets, with the services that use them.
record NetworkAndStorageViews(ViewContext context) {
  private static final int NAMES_MAX = 5;
  private static final int NODES_MAX = 50;

  ResourceRows list(ViewQuery query) throws Rejection {
    var rows =
        switch (query.getRef()) {
          case "networks" -> networks();
          case "volumes" -> volumes();
          case "configs" -> files(Kinds.CONFIG);
          case "secrets" -> files(Kinds.SECRET);
          default ->
              throw Rejection.invalid(
                  "invalid kind '%s', expected one of networks, volumes, configs, secrets",
                  query.getRef());
        };
    var entries =
        rows.filter(row -> query.getStack().isEmpty() || row.getStack().equals(query.getStack()))
            .map(NetworkAndStorageViews::entry);
    var page = ResultPage.of(entries, query);
    return ResourceRows.newBuilder().addAllRows(page.rows()).setTotal(page.total()).build();
  }

  private static ResultPage.Entry<ResourceRow> entry(ResourceRow.Builder row) {
    return new ResultPage.Entry<>(
        row.getName(),
        CONDITION_UNSPECIFIED,
        row.getCreatedAt(),
        Optional::empty,
        () -> Stream.of(row.getDetail()),
        row::build);
  }

  /// Groups the services by the objects that they use.
  private Map<String, List<Service>> users(Function<ServiceSpec, Stream<String>> used) {
    var users = new HashMap<String, List<Service>>();
    for (var service : context.services().toList()) {
      used.apply(service.getSpec())
          .distinct()
          .forEach(key -> users.computeIfAbsent(key, _ -> new ArrayList<>()).add(service));
    }
    return users;
  }

  private static ResourceRow.Builder row(
      String name, String stack, String detail, List<Service> users) {
    var names = users.stream().map(each -> each.getSpec().getName()).sorted(ViewText::compare);
    return ResourceRow.newBuilder()
        .setName(ViewText.shortened(name))
        .setStack(ViewText.shortened(stack))
        .setDetail(ViewText.shortened(detail))
        .addAllUsedBy(names.limit(NAMES_MAX).toList())
        .setUserCount(users.size());
  }

  private Stream<ResourceRow.Builder> networks() {
    var ingress = NetworkCatalog.ingress(context.state);
    var users =
        users(spec ->
            Stream.concat(
                spec.getTaskTemplate().getNetworksList().stream()
                    .map(NetworkAttachmentConfig::getTarget),
                Stream.ofNullable(NetworkCatalog.needsIngress(spec) ? ingress : null)
                    .map(Network::getId)));
    return NetworkCatalog.all(context.state).stream()
        .filter(network -> context.scope.sees(Kinds.NETWORK, network))
        .map(network -> {
          var spec = network.getSpec();
          var detail = new StringJoiner(", ").add(spec.getDriver());
          network.getSubnetsList().forEach(each -> detail.add(each.getSubnet()));
          return row(
                  spec.getName(),
                  Stacks.owner(Kinds.NETWORK, network),
                  detail.toString(),
                  users.getOrDefault(network.getId(), List.of()))
              .setCreatedAt(network.getCreatedAt());
        });
  }

  /// The managers know a volume by the services that mount it, and by the claims on it.
  private Stream<ResourceRow.Builder> volumes() {
    var users =
        users(spec ->
            spec.getTaskTemplate().getContainerSpec().getMountsList().stream()
                .filter(mount ->
                    mount.getType() == MountType.MOUNT_TYPE_VOLUME && !mount.getSource().isEmpty())
                .map(MountSpec::getSource));
    var nodes = new HashMap<String, Set<String>>();
    Function<String, Set<String>> nodesOf =
        volume -> nodes.computeIfAbsent(volume, _ -> new TreeSet<>(ViewText::compare));
    users.forEach((volume, services) ->
        nodesOf
            .apply(volume)
            .addAll(
                services.stream()
                    .flatMap(service -> context.standing(service).tasks.stream())
                    .filter(rated -> !SlotHistory.wasNeverAssigned(rated.task()))
                    .map(rated -> context.nodeName(rated.task().getNodeId()))
                    .toList()));
    for (var node : VolumeClaimHolders.of(context.state)) {
      for (var claim : node.getVolumeClaimsList()) {
        if (NodePaths.isPath(claim.getVolume())) {
          continue;
        }
        if (context.scope.seesAll()
            || context.scope.sees(context.state.serviceByName(claim.getService()))) {
          nodesOf.apply(claim.getVolume()).add(NodeNames.of(node));
        }
      }
    }
    return nodes.entrySet().stream()
        .map(volume -> {
          var services = users.getOrDefault(volume.getKey(), List.of());
          var stacks = services.stream().map(ViewContext::stack).distinct().toList();
          return row(
                  volume.getKey(),
                  stacks.size() == 1 ? stacks.getFirst() : "",
                  UserText.some(volume.getValue(), NAMES_MAX),
                  services)
              .addAllNodes(volume.getValue().stream().limit(NODES_MAX).toList());
        });
  }

  private Stream<ResourceRow.Builder> files(Kind<Config> kind) {
    var isSecret = kind.equals(Kinds.SECRET);
    var users =
        users(spec ->
            Stream.concat(
                FileReference.of(spec.getTaskTemplate()).stream()
                    .filter(file -> file.secret() == isSecret)
                    .map(FileReference::name),
                spec.getRoutesList().stream()
                    .filter(_ -> isSecret)
                    .flatMap(route -> Routes.secrets(route).stream())));
    return context.state.objects(kind).values().stream()
        .filter(file -> !file.getSuperseded() && context.scope.sees(kind, file))
        .map(file -> {
          var name = file.getSpec().getName();
          var detail =
              isSecret ? "version " + file.getId() : file.getSpec().getData().size() + " bytes";
          return row(name, Stacks.owner(kind, file), detail, users.getOrDefault(name, List.of()))
              .setGenerated(file.getSpec().getGenerate())
              .setCreatedAt(file.getCreatedAt());
        });
  }
}
