package dev.skein.manager.node.query;

import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_DISK_FILLING;

import dev.skein.manager.image.state.ImageReferences;
import dev.skein.manager.image.state.RegistryCopies;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.problem.state.Problems;
import dev.skein.proto.v1.Blob;
import dev.skein.proto.v1.Condition;
import dev.skein.proto.v1.FillingDisk;
import dev.skein.proto.v1.HolderState;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Problem;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.StoredImages;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.stream.Collectors;

/// Describes a node's filling disks: what uses the fullest one, and which command frees each part.
/// No command that it advises deletes data that a service uses. Pure.
final class DiskProblem {
  private static final int HOURS_SHOWN_MAX = 48;

  /// Smaller parts are not listed.
  private static final long BYTES_MIN = 1 << 20;

  private static final long INODES_MIN = 100;

  /// @param command how to free it; empty if it can't be freed safely
  private record Part(String name, long amount, String command) {}

  private DiskProblem() {}

  static Problem of(ClusterState state, Node node, List<FillingDisk> disks) {
    var name = NodeNames.of(node);
    var worst =
        disks.stream()
            .max(
                Comparator.comparing(FillingDisk::getFull)
                    .thenComparingInt(FillingDisk::getUsedPercent))
            .orElseThrow();
    var parts =
        parts(state, node, worst).stream()
            .filter(part -> part.amount >= (worst.getInodes() ? INODES_MIN : BYTES_MIN))
            .sorted(Comparator.comparingLong(Part::amount).reversed())
            .toList();
    var cause = new StringBuilder(text(name, worst));
    if (!parts.isEmpty()) {
      cause.append(
          parts.stream()
              .map(part -> part.name + " " + amount(part.amount, worst))
              .collect(Collectors.joining(", ", " Used by: ", ".")));
    }
    disks.stream()
        .filter(disk -> !disk.equals(worst))
        .forEach(disk -> cause.append(' ').append(text(name, disk)));
    var problem =
        Problems.degraded(
            PROBLEM_TYPE_DISK_FILLING, "node", name, cause.toString(), repair(name, worst, parts));
    if (worst.getFull()) {
      problem.setCondition(Condition.CONDITION_FAILING);
    }
    return problem.build();
  }

  private static List<Part> parts(ClusterState state, Node node, FillingDisk disk) {
    var name = NodeNames.of(node);
    var parts = new ArrayList<Part>();
    for (var use : disk.getUsesList()) {
      var amount = use.getAmount();
      parts.addAll(
          switch (use.getKind()) {
            case DISK_USE_KIND_UNUSED_IMAGES ->
                part("unused images", amount, "\"skein image prune --all\" on " + name);
            case DISK_USE_KIND_CLUSTER_IMAGES -> {
              var copied = copiedBlobs(state, node);
              var copies = Math.min(amount, disk.getInodes() ? copied.size() : bytes(copied));
              var unused =
                  disk.getInodes()
                      ? 0
                      : Math.min(amount - copies, unusedBytes(state, node, copied));
              yield List.of(
                  new Part(
                      "unused cluster images", unused, "\"skein image prune --cluster --all\""),
                  new Part("cluster images", amount - copies - unused, ""),
                  new Part("copies of registry images", copies, ""));
            }
            case DISK_USE_KIND_CHECKPOINTS ->
                part(
                    "checkpoints",
                    amount,
                    "\"skein volume checkpoints\", then \"skein volume discard ID\"");
            case DISK_USE_KIND_RETAINED_COPIES ->
                part(
                    "retained copies",
                    amount,
                    "\"skein volume ls --cluster\", then \"skein volume discard ID\"");
            case DISK_USE_KIND_VOLUMES ->
                part(
                    "volumes",
                    amount,
                    state.nodes().size() == 1
                        ? ""
                        : "\"skein volume move VOLUME --to NODE\", then discard the retained copy");
            case DISK_USE_KIND_RETAINED_LOGS ->
                part("retained logs", amount, "\"skein swarm update --log-keep-size SIZE\"");
            case DISK_USE_KIND_OTHER -> part("other files", amount, du(name, disk));
            case DISK_USE_KIND_TASKS -> part("tasks and their images", amount, "");
            case DISK_USE_KIND_STANDBYS -> part("standbys", amount, "");
            case DISK_USE_KIND_DAEMON -> part("Skein's own files", amount, "");
            case DISK_USE_KIND_UNSPECIFIED, UNRECOGNIZED -> List.of();
          });
    }
    return parts;
  }

  private static List<Part> part(String name, long amount, String command) {
    return List.of(new Part(name, amount, command));
  }

  /// The blobs of the registry copies that the node holds or is fetching.
  private static Set<Blob> copiedBlobs(ClusterState state, Node node) {
    return RegistryCopies.holdings(state, node.getId())
        .filter(holding -> !holding.getDownload())
        .flatMap(holding -> holding.getBlobsList().stream())
        .collect(Collectors.toSet());
  }

  private static long bytes(Set<Blob> blobs) {
    return blobs.stream().mapToLong(Blob::getSize).sum();
  }

  /// The size of the node's blobs that belong only to cluster images that nothing uses.
  private static long unusedBytes(ClusterState state, Node node, Set<Blob> copied) {
    var users = new ImageReferences(state);
    var unused = new HashSet<Blob>();
    var used = new HashSet<>(copied);
    for (var image : state.objects(Kinds.IMAGE).values()) {
      if (StoredImages.holder(image, node.getId()).getState()
          == HolderState.HOLDER_STATE_COMPLETE) {
        (users.of(image) == null ? unused : used).addAll(image.getBlobsList());
      }
    }
    unused.removeAll(used);
    return bytes(unused);
  }

  /// Names the commands for the largest parts, as many as fit without being cut.
  private static String repair(String node, FillingDisk disk, List<Part> parts) {
    var steps = new ArrayList<String>();
    parts.stream()
        .filter(part -> !part.command.isEmpty())
        .forEach(part -> steps.add("For %s, run %s. ".formatted(part.name, part.command)));
    if (steps.isEmpty()) {
      steps.add("Run %s. ".formatted(du(node, disk)));
    }
    var last = "Or enlarge the disk.";
    var repair = new StringBuilder();
    for (var step : steps) {
      if (repair.length() + step.length() + last.length() <= Problems.CHARACTERS_MAX) {
        repair.append(step);
      }
    }
    return repair + last;
  }

  private static String du(String node, FillingDisk disk) {
    return "\"du -x %s -d2 %s | sort -h | tail\" on %s to see what is large"
        .formatted(
            disk.getInodes() ? "--inodes" : "-h",
            disk.getMountPoint().isEmpty() ? disk.getPath() : disk.getMountPoint(),
            node);
  }

  private static String amount(long amount, FillingDisk disk) {
    if (disk.getInodes()) {
      return Long.toString(amount);
    }
    return amount < 1L << 30
        ? (amount >> 20) + " MiB"
        : String.format(Locale.ROOT, "%.1f GiB", (double) amount / (1L << 30));
  }

  private static String text(String node, FillingDisk disk) {
    var hours = disk.getHoursLeft();
    var left = hours < HOURS_SHOWN_MAX ? hours + " h" : hours / 24 + " days";
    return "The disk of %s on node %s has used %d %% of its %s%s."
        .formatted(
            disk.getPath(),
            node,
            disk.getUsedPercent(),
            disk.getInodes() ? "inodes" : "space",
            disk.getFull()
                ? ", and is full"
                : hours > 0 ? ", and will be full in about " + left : "");
  }
}
