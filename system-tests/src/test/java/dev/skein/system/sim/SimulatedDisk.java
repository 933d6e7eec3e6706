package dev.skein.system.sim;

import static dev.skein.system.sim.CommitInvariants.require;

import dev.skein.proto.v1.VolumeJob;
import dev.skein.worker.volume.job.JobStep;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// A node's volumes and staging directories. All copies of a volume share its [Data], which knows
/// what each of them should hold.
final class SimulatedDisk {
  final Map<String, Copy> volumes = new TreeMap<>();

  /// By job and name.
  final Map<String, Map<String, Copy>> staged = new TreeMap<>();

  /// The ids of the jobs whose checkpoints the node has.
  final Set<String> checkpoints = new HashSet<>();

  /// The jobs whose staging directories survive a power failure.
  private final Set<String> complete = new HashSet<>();

  /// The old copies, by job and name.
  private final Map<String, Map<String, Copy>> old = new HashMap<>();

  /// The old copies that never expire.
  private final List<Copy> kept = new ArrayList<>();

  private final String nodeId;
  private final SimulatedTime time;

  static final class Data {
    /// The true time of each write.
    private final List<Instant> writes = new ArrayList<>();

    /// The data that a failover has replaced with this data.
    final List<Data> predecessors = new ArrayList<>();

    private boolean isSucceeded;

    /// The node that the state has named last.
    String owner;

    Data(String owner) {
      this.owner = owner;
    }

    private void succeed() {
      for (var former : predecessors) {
        former.isSucceeded = true;
        former.succeed();
      }
      predecessors.clear();
    }
  }

  static final class Copy {
    final Data data;
    final Markers markers = new Markers();
    int writes;
    @Nullable String sealedBy;

    Copy(Data data, int writes) {
      this.data = data;
      this.writes = writes;
    }

    /// The time of its last write.
    Instant since() {
      return writes == 0 ? Instant.MIN : data.writes.get(writes - 1);
    }

    /// The times of the writes that it lacks.
    List<Instant> lacking() {
      return List.copyOf(data.writes.subList(writes, data.writes.size()));
    }

    /// The time of the first write that it lacks.
    Instant until() {
      return writes == data.writes.size() ? Instant.MAX : data.writes.get(writes);
    }
  }

  SimulatedDisk(String nodeId, SimulatedTime time) {
    this.time = time;
    this.nodeId = nodeId;
  }

  /// Whether a seal or a staging directory keeps tasks from the volume.
  boolean refuses(String name) {
    var copy = volumes.get(name);
    return copy != null
        ? copy.sealedBy != null
        : staged.values().stream().anyMatch(copies -> copies.containsKey(name));
  }

  /// A task writes to a volume, which is created if there is none.
  void write(String name) {
    write(name, volumes.computeIfAbsent(name, _ -> new Copy(new Data(nodeId), 0)));
  }

  /// A task writes to a copy that it has open, wherever that is now.
  void write(String name, Copy copy) {
    requireLatest(name, copy);
    require(
        !copy.data.isSucceeded,
        "a task serves with volume %s on %s %s",
        name,
        nodeId,
        StandbyInvariant.TWO_COPIES);
    copy.data.succeed();
    copy.data.writes.add(time.now());
    copy.writes++;
  }

  /// Only the copy of the node that the state names may be usable, and it has every write.
  void check() {
    volumes.forEach((name, copy) -> {
      if (copy.sealedBy == null) {
        requireLatest(name, copy);
      }
    });
  }

  private void requireLatest(String name, Copy copy) {
    require(
        copy.data.owner.equals(nodeId),
        "volume %s is usable on %s, but belongs to %s",
        name,
        nodeId,
        copy.data.owner);
    require(
        copy.writes == copy.data.writes.size(),
        "volume %s on %s has lost %d writes",
        name,
        nodeId,
        copy.data.writes.size() - copy.writes);
  }

  boolean isSealed(String name, VolumeJob job) {
    var copy = volumes.get(name);
    return copy != null && job.getId().equals(copy.sealedBy);
  }

  boolean isComplete(VolumeJob job) {
    return complete.contains(job.getId());
  }

  Map<String, Copy> staging(VolumeJob job) {
    return Objects.requireNonNull(staged.get(job.getId()));
  }

  /// Makes a standby's copies the job's staging directory.
  void stage(VolumeJob job, Map<String, Copy> copies) {
    staged.put(job.getId(), new TreeMap<>(copies));
    complete.add(job.getId());
  }

  /// Takes a job's old copies away; null if it has left none.
  @Nullable Map<String, Copy> takeOld(String jobId) {
    return old.remove(jobId);
  }

  void setAside(String jobId, String name, Copy copy, boolean expires) {
    old.computeIfAbsent(jobId, _ -> new TreeMap<>()).put(name, new Copy(copy.data, copy.writes));
    if (!expires) {
      kept.add(copy);
    }
  }

  /// Whether an old copy that never expires has all the data.
  boolean keeps(Data data) {
    return kept.stream().anyMatch(copy -> copy.data == data && copy.until().equals(Instant.MAX));
  }

  /// Does to one volume what `VolumeStaging` does for the step.
  void take(JobStep step, VolumeJob job, String name) throws IOException {
    var id = job.getId();
    var copy = volumes.get(name);
    var isSealed = isSealed(name, job);
    switch (step) {
      case CHECK -> {
        if (copy == null ? !restores(job) : !isSealed && copy.sealedBy != null) {
          throw new IOException("volume " + name + " is missing or sealed");
        }
      }
      case SEAL -> {
        if (copy != null) {
          copy.sealedBy = id;
        }
      }
      case RESERVE -> {
        if (copy != null && job.getStandbyId().isEmpty() && !job.getSourceNodeId().equals(nodeId)) {
          throw new IOException("a volume " + name + " exists already");
        }
        staged.computeIfAbsent(id, _ -> new TreeMap<>()).putIfAbsent(name, blank());
      }
      case RESTORE -> staging(job).put(name, new Copy(new Data(nodeId), 0));
      case CHECKPOINT -> {
        require(copy != null && copy.sealedBy == null, "job %s keeps a volume that has left", id);
        checkpoints.add(id);
      }
      case REVERT -> {
        require(checkpoints.contains(job.getCheckpointId()), "job %s lacks its checkpoint", id);
        staging(job).put(name, new Copy(new Data(nodeId), 0));
      }
      case COMPLETE, MARK -> complete.add(id);
      case RETIRE -> {
        if (isSealed) {
          setAside(id, name, volumes.remove(name), job.hasKeepOld());
        }
      }
      case PLACE -> {
        var arrived = staging(job).remove(name);
        var displaces = isSealed || !job.getStandbyId().isEmpty();
        require(
            arrived == null ? copy != null && !isSealed : copy == null || displaces,
            "job %s can't put volume %s in place on %s",
            id,
            name,
            nodeId);
        if (arrived != null) {
          if (copy != null) {
            setAside(id, name, copy, isSealed && job.hasKeepOld());
          }
          volumes.put(name, arrived);
        }
      }
      case UNSEAL -> {
        if (copy != null && isSealed) {
          copy.sealedBy = null;
        }
      }
      case DISCARD -> {
        staged.remove(id);
        checkpoints.remove(id);
      }
      case INSPECT, BACK_UP, TIDY, SYNC -> {}
      default -> throw new IllegalStateException(step + " is no step on a volume");
    }
  }

  private static boolean restores(VolumeJob job) {
    return job.getSnapshotsCount() > 0 || !job.getCheckpointId().isEmpty();
  }

  void powerOff() {
    staged.keySet().stream()
        .filter(job -> !complete.contains(job))
        .forEach(job -> staged.get(job).replaceAll((_, _) -> blank()));
  }

  /// A copy that has nothing yet.
  private Copy blank() {
    return new Copy(new Data(""), 0);
  }
}
