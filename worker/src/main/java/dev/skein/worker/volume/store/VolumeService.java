package dev.skein.worker.volume.store;

import com.google.protobuf.Empty;
import dev.skein.host.file.TreeWalk;
import dev.skein.model.filter.FilterValue;
import dev.skein.model.stack.SeedManifests;
import dev.skein.proto.v1.CreateVolumeRequest;
import dev.skein.proto.v1.Filter;
import dev.skein.proto.v1.PrunedVolumes;
import dev.skein.proto.v1.Volume;
import dev.skein.proto.v1.VolumeList;
import dev.skein.proto.v1.VolumeNames;
import dev.skein.proto.v1.VolumeQuery;
import dev.skein.proto.v1.VolumeRef;
import dev.skein.proto.v1.VolumeUsage;
import dev.skein.proto.v1.VolumeUser;
import dev.skein.proto.v1.VolumeUsers;
import dev.skein.proto.v1.VolumesGrpc;
import dev.skein.worker.local.BlockingCalls;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;

/// Answers the node's API about volumes, with Docker's filters.
public final class VolumeService extends VolumesGrpc.VolumesImplBase {

  private static final List<String> LIST_FILTERS = List.of("dangling", "driver", "label", "name");
  private static final List<String> PRUNE_FILTERS = List.of("all", "label", "label!");

  /// Asks the leader which services and jobs refer to volumes of this node.
  @FunctionalInterface
  public interface References {
    VolumeUsers find(VolumeNames names) throws IOException;
  }

  private final VolumeStore store;
  private final References references;

  public VolumeService(VolumeStore store, References references) {
    this.store = store;
    this.references = references;
  }

  @Override
  public void create(CreateVolumeRequest request, StreamObserver<Volume> caller) {
    BlockingCalls.answer(
        caller,
        () -> {
          try {
            return store.create(request);
          } catch (VolumeGuard.Refusal e) {
            throw BlockingCalls.conflict(String.valueOf(e.getMessage()));
          }
        });
  }

  @Override
  public void get(VolumeRef request, StreamObserver<Volume> caller) {
    BlockingCalls.answer(caller, () -> store.get(request.getName()));
  }

  @Override
  public void list(VolumeQuery query, StreamObserver<VolumeList> caller) {
    var asks = query.getFiltersList().stream().anyMatch(it -> it.getName().equals("dangling"));
    BlockingCalls.answer(
        caller,
        () -> find(filter(query, LIST_FILTERS, asks ? needed() : Set.of()), query.getUsage()));
  }

  @Override
  public void remove(VolumeRef request, StreamObserver<Empty> caller) {
    BlockingCalls.perform(
        caller,
        () -> {
          var name = request.getName();
          if (!request.getIgnoreServices() && store.exists(name)) {
            requireUnreferenced(name);
          }
          var users = store.removeUnlessUsed(name);
          if (!users.isEmpty()) {
            throw BlockingCalls.conflict("remove " + name + ": volume is in use - " + users);
          }
        });
  }

  @Override
  public void prune(VolumeQuery query, StreamObserver<PrunedVolumes> caller) {
    BlockingCalls.answer(caller, () -> pruned(query));
  }

  @Override
  public void listUsers(Empty request, StreamObserver<VolumeUsers> caller) {
    BlockingCalls.answer(caller, () -> users(store.names()));
  }

  private VolumeUsers users(List<String> names) {
    try {
      return names.isEmpty()
          ? VolumeUsers.getDefaultInstance()
          : references.find(VolumeNames.newBuilder().addAllNames(names).build());
    } catch (IOException e) {
      throw Status.UNAVAILABLE
          .withDescription(
              "the managers can't be asked which volumes the services need (%s): try again when they are reachable and up to date, or use \"skein volume rm --ignore-services NAME\""
                  .formatted(e.getMessage()))
          .asRuntimeException();
    }
  }

  private void requireUnreferenced(String name) {
    var users =
        users(List.of(name)).getUsersList().stream()
            .filter(it -> !it.getStale())
            .map(VolumeUser::getUser)
            .toList();
    if (!users.isEmpty()) {
      throw BlockingCalls.conflict(
          "remove %1$s: volume is in use by %2$s; to delete its data, remove the service, or scale it to 0 and run \"skein volume rm --ignore-services %1$s\""
              .formatted(name, String.join(", ", users)));
    }
  }

  /// The volumes that are not dangling even without a container. Compose never prunes a bind.
  private Set<String> needed() throws IOException {
    var names = store.names();
    var needed = new HashSet<String>();
    names.stream().filter(name -> name.matches(".+_" + SeedManifests.VOLUME)).forEach(needed::add);
    users(names).getUsersList().forEach(user -> needed.add(user.getVolume()));
    return needed;
  }

  private PrunedVolumes pruned(VolumeQuery query) throws IOException {
    var all =
        query.getFiltersList().stream()
            .anyMatch(filter -> filter.getName().equals("all") && isTrue(filter));
    // As in Docker, volumes with options stay: they take no space here.
    var needed = needed();
    var unused =
        filter(query, PRUNE_FILTERS, needed)
            .and(volume -> isDangling(volume, needed) && volume.getOptionsCount() == 0)
            .and(volume ->
                all
                    || volume.containsLabels(VolumeStore.ANONYMOUS)
                    || VolumeInventory.isOfReplicaWithoutData(volume));
    var pruned = PrunedVolumes.newBuilder().setSpaceReclaimed(0);
    for (var volume : find(unused, true).getVolumesList()) {
      if (store.removeUnlessUsed(volume.getName()).isEmpty()) {
        pruned
            .addVolumesDeleted(volume.getName())
            .setSpaceReclaimed(pruned.getSpaceReclaimed() + volume.getUsageData().getSize());
      }
    }
    return pruned.build();
  }

  private VolumeList find(Predicate<Volume> wanted, boolean withUsage) throws IOException {
    var found = VolumeList.newBuilder();
    for (var name : store.names()) {
      try {
        var usage = VolumeUsage.newBuilder().setRefCount(store.users(name).size());
        var volume = store.get(name).toBuilder().setUsageData(usage);
        if (wanted.test(volume.build())) {
          found.addVolumes(
              withUsage
                  ? volume.setUsageData(usage.setSize(bytes(Path.of(volume.getMountpoint()))))
                  : volume.clearUsageData());
        }
      } catch (IOException e) {
        found.addWarnings(String.valueOf(e.getMessage()));
      }
    }
    return found.build();
  }

  private static Predicate<Volume> filter(
      VolumeQuery query, List<String> allowed, Set<String> needed) {
    Predicate<Volume> wanted = _ -> true;
    for (var filter : query.getFiltersList()) {
      if (!allowed.contains(filter.getName())) {
        throw new IllegalArgumentException(
            "invalid filter '" + filter.getName() + "': use " + String.join(", ", allowed));
      }
      wanted = wanted.and(filter(filter, needed));
    }
    return wanted;
  }

  private static Predicate<Volume> filter(Filter filter, Set<String> needed) {
    var values = filter.getValuesList();
    return switch (filter.getName()) {
      case "name" -> volume -> values.stream().anyMatch(volume.getName()::contains);
      case "driver" -> volume -> values.contains(volume.getDriver());
      case "label" -> volume -> values.stream().allMatch(label -> has(volume, label));
      case "label!" -> volume -> values.stream().noneMatch(label -> has(volume, label));
      case "dangling" -> {
        var wanted = isTrue(filter);
        yield volume -> isDangling(volume, needed) == wanted;
      }
      default -> _ -> true;
    };
  }

  private static boolean isDangling(Volume volume, Set<String> needed) {
    return volume.getUsageData().getRefCount() == 0 && !needed.contains(volume.getName());
  }

  private static boolean has(Volume volume, String label) {
    return FilterValue.hasLabel(volume.getLabelsMap(), label);
  }

  private static boolean isTrue(Filter filter) {
    return FilterValue.isTrue(filter.getName(), String.join(",", filter.getValuesList()));
  }

  private static long bytes(Path directory) throws IOException {
    var sum = new AtomicLong();
    TreeWalk.walk(
        directory,
        (_, file) -> {
          sum.addAndGet(file.isDirectory() ? 0 : file.size());
          return true;
        });
    return sum.get();
  }
}
