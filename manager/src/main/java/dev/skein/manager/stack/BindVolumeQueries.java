package dev.skein.manager.stack;

import dev.skein.manager.access.write.DeployerRights;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.model.access.Principals;
import dev.skein.model.image.ImageName;
import dev.skein.model.stack.SeedManifests;
import dev.skein.proto.v1.BindQuery;
import dev.skein.proto.v1.BindReport;
import dev.skein.proto.v1.BindVolume;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.SeedOffer;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.UserRole;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.proto.v1.VolumeQuestion;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.function.Predicate;

/// Asks the nodes about the volumes of a stack's relative binds, on the leader. Calls block.
public record BindVolumeQueries(ClusterState state, VolumeQueries questions) {
  /// This is enough to read the shipped files of a volume, and below the deadline of a call.
  private static final Duration PATIENCE = Duration.ofSeconds(10);

  public BindReport answer(BindQuery query) throws Rejection {
    var stack = query.getName();
    Rejection.requireRole(UserRole.USER_ROLE_DEPLOYER);
    var principal = Principals.CURRENT.get();
    if (DeployerRights.limits(principal)) {
      new DeployerRights(principal, state, state).requireStack(stack);
    }
    var report = BindReport.newBuilder();
    var foreign = new HashSet<String>();
    for (var service : state.objects(Kinds.SERVICE).values()) {
      var owner = Stacks.owner(Kinds.SERVICE, service);
      for (var mount : mounts(service.getSpec())) {
        if (owner.equals(stack) && isBindOf(stack, mount.getSource())) {
          report.addVolumesBuilder().setName(mount.getSource());
        } else if (owner.startsWith(stack + "_") && isBindOf(owner, mount.getSource())) {
          foreign.add(mount.getSource());
        }
      }
    }
    Predicate<String> isOwn = name -> isBindOf(stack, name) && !foreign.contains(name);
    var offers = query.hasRevision() ? offersOfRollback(query) : query.getOffersList();
    var asked = query.toBuilder().clearOffers();
    offers.stream().filter(offer -> isOwn.test(offer.getVolume())).forEach(asked::addOffers);
    report.addAllVolumes(ask(asked.build(), isOwn));
    return report.build();
  }

  /// A node's own answer counts. For a silent or removed node, its claims do.
  private List<BindVolume> ask(BindQuery query, Predicate<String> isOwn) {
    var members = List.copyOf(state.nodes().values());
    var answers = questions.askAll(members, VolumeQuestion.newBuilder().setBinds(query), PATIENCE);
    var nodes = new LinkedHashSet<>(members);
    nodes.addAll(VolumeClaimHolders.of(state));
    var found = new LinkedHashSet<BindVolume>();
    for (var node : nodes) {
      var name = NodeNames.of(node);
      var answer = answers.get(node.getId());
      if (answer != null && answer.getError().isEmpty()) {
        answer.getBindsList().forEach(each -> found.add(each.toBuilder().setNode(name).build()));
        continue;
      }
      var problem = answer != null ? answer.getError() : "it was removed";
      var silent = BindVolume.newBuilder().setNode(name).setProblem(problem);
      node.getVolumeClaimsList().stream()
          .map(VolumeClaim::getVolume)
          .forEach(volume -> found.add(silent.setName(volume).build()));
    }
    return found.stream().filter(each -> isOwn.test(each.getName())).toList();
  }

  private List<SeedOffer> offersOfRollback(BindQuery query) throws Rejection {
    var stack = StackViews.stack(state, query.getName());
    var target =
        query.getRevision() == 0
            ? StackRevisions.earlierGood(stack)
            : StackViews.revision(stack, query.getRevision());
    if (target == null) {
      return List.of();
    }
    return Stacks.definition(state, target).getServicesList().stream()
        .flatMap(service -> mounts(service.getSpec()).stream())
        .filter(mount -> ImageName.isValid(mount.getVolumeOptions().getSeedImage()))
        .map(mount ->
            SeedOffer.newBuilder()
                .setVolume(mount.getSource())
                .setSeed(ImageName.parse(mount.getVolumeOptions().getSeedImage()).digest())
                .build())
        .distinct()
        .toList();
  }

  private static boolean isBindOf(String stack, String volume) {
    return volume.startsWith(stack + "_") && volume.matches(SeedManifests.VOLUME);
  }

  private static List<MountSpec> mounts(ServiceSpec spec) {
    return spec.getTaskTemplate().getContainerSpec().getMountsList();
  }
}
