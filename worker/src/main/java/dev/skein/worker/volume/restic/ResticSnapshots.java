package dev.skein.worker.volume.restic;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.stream.JsonReader;
import dev.skein.common.crypto.Sha256;
import dev.skein.common.text.LetterCase;
import dev.skein.common.time.Times;
import dev.skein.proto.v1.VolumeSnapshot;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.stream.Collectors;

/// Skein's snapshots in a repository, which their tags tell apart:
///
/// | tags | |
/// |---|---|
/// | `skein`, `series=`, `run=`, `info=` and some for people | a backup of a volume |
/// | `skein-draft`, `series=` | made while the tasks ran, to be the parent of a backup |
/// | `draft=`, `since=` | on a backup: the draft that is the next backup's parent, and when it
/// began |
/// | `skein-void`, `run=` | says that the backups of this run are not to be used |
///
/// Changing or removing a snapshot needs an exclusive lock, but adding a void one does not.
///
/// @param all the newest first
record ResticSnapshots(List<Entry> all) {
  static final String BACKUP = "skein";
  static final String DRAFT = "skein-draft";

  /// Only backups with this tag are subject to the retention.
  static final String SCHEDULED = "scheduled";

  static final String VOID = "skein-void";

  /// A list leaves out the older snapshots beyond this number.
  private static final int LISTED_MAX = 10_000;

  private static final Comparator<Entry> OLDEST_FIRST = Comparator.comparing(Entry::instant);

  /// A snapshot as restic prints it.
  record Entry(String id, String time, List<String> tags) {
    Instant instant() {
      return OffsetDateTime.parse(time).toInstant();
    }

    /// The tag with this name, as `name=value`; empty if there is none.
    String tag(String name) {
      return tags.stream().filter(tag -> tag.startsWith(name + "=")).findFirst().orElse("");
    }
  }

  /// The tag of the snapshots that are versions of one volume, also across its moves.
  static String series(VolumeSnapshot snapshot) {
    var owner =
        snapshot.getReplicasCount() == 0
            ? "node " + snapshot.getNode()
            : snapshot.getReplicasList().stream().sorted().collect(Collectors.joining(","));
    var identity = String.join("\n", snapshot.getSwarm(), snapshot.getVolume(), owner);
    return "series=" + Sha256.hex(identity.getBytes(UTF_8)).substring(0, 24);
  }

  static List<String> tags(VolumeSnapshot snapshot, String run) {
    var tags = new ArrayList<>(List.of(BACKUP, "volume=" + snapshot.getVolume()));
    snapshot.getReplicasList().forEach(replica -> tags.add("replica=" + replica));
    tags.add("swarm=" + snapshot.getSwarm());
    tags.add(
        LetterCase.lower(snapshot.getConsistency().name())
            .replace("backup_consistency_", "consistency="));
    tags.addAll(List.of(series(snapshot), run));
    tags.add(
        "info=" + Base64.getUrlEncoder().withoutPadding().encodeToString(snapshot.toByteArray()));
    return tags;
  }

  /// Lists the snapshots that have one of the tags, and the void ones.
  static ResticSnapshots read(Restic restic, List<String> tags)
      throws IOException, InterruptedException {
    return read(restic, tags, LISTED_MAX);
  }

  /// Likewise, but lists the newest `limit` snapshots.
  static ResticSnapshots read(Restic restic, List<String> tags, int limit)
      throws IOException, InterruptedException {
    var arguments = new ArrayList<>(List.of("snapshots", "--json", "--no-lock", "--tag=" + VOID));
    tags.forEach(tag -> arguments.add("--tag=" + tag));
    return restic.run(Path.of("/"), arguments, output -> parse(output, limit), _ -> {}).output();
  }

  private static ResticSnapshots parse(BufferedReader output, int limit) {
    var newest = new PriorityQueue<>(OLDEST_FIRST);
    var gson = new Gson();
    try (var json = new JsonReader(output)) {
      json.beginArray();
      while (json.hasNext()) {
        newest.add(gson.fromJson(json, Entry.class));
        if (newest.size() > limit) {
          newest.remove();
        }
      }
      output.lines().forEach(_ -> {});
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return new ResticSnapshots(newest.stream().sorted(OLDEST_FIRST.reversed()).toList());
  }

  /// The usable backups that have this tag, the newest first.
  List<VolumeSnapshot> backups(String tag) {
    var voided = voided();
    var backups = new ArrayList<VolumeSnapshot>();
    for (var entry : all) {
      var info = entry.tag("info");
      if (entry.tags.contains(tag) && !info.isEmpty() && !voided.contains(entry.tag("run"))) {
        try {
          backups.add(
              VolumeSnapshot.parseFrom(
                      Base64.getUrlDecoder().decode(info.substring("info=".length())))
                  .toBuilder()
                  .setId(entry.id)
                  .setTime(Times.timestamp(entry.instant()))
                  .build());
        } catch (IOException | IllegalArgumentException foreign) {
          // Somebody else uses these tags.
        }
      }
    }
    return backups;
  }

  /// The ids of the void snapshots with their runs, and of the drafts up to a time. Later drafts
  /// belong to a backup that is under way. The draft of a series' latest backup stays.
  List<String> waste(Instant until) {
    var voided = voided();
    var seen = new HashSet<String>();
    var parents =
        all.stream()
            .filter(entry -> entry.tags.contains(BACKUP) && !voided.contains(entry.tag("run")))
            .filter(entry -> seen.add(entry.tag("series")))
            .map(entry -> entry.tag("draft"))
            .collect(Collectors.toSet());
    return all.stream()
        .filter(entry -> !parents.contains("draft=%.8s".formatted(entry.id)))
        .filter(entry ->
            (entry.tags.contains(DRAFT) && !entry.instant().isAfter(until))
                || voided.contains(entry.tag("run")))
        .map(Entry::id)
        .toList();
  }

  /// The ids of the drafts in each series whose only backups are these.
  List<String> draftsLeftBy(Set<String> ids) {
    var ending =
        all.stream()
            .filter(entry -> ids.contains(entry.id))
            .map(entry -> entry.tag("series"))
            .collect(Collectors.toCollection(HashSet::new));
    backups(BACKUP).stream()
        .filter(backup -> !ids.contains(backup.getId()))
        .forEach(backup -> ending.remove(series(backup)));
    return all.stream()
        .filter(entry -> entry.tags.contains(DRAFT) && ending.contains(entry.tag("series")))
        .map(Entry::id)
        .toList();
  }

  /// The parent for the backup that follows this one: its draft, which has the inodes of the
  /// volume's own files, or else the backup itself.
  BackupPasses.Parent parentAfter(VolumeSnapshot backup) {
    var own = all.stream().filter(entry -> entry.id.equals(backup.getId())).findAny().orElseThrow();
    for (var entry : all) {
      if (own.tag("draft").equals("draft=%.8s".formatted(entry.id))
          && own.tag("since").matches("since=\\d{1,12}")) {
        var since =
            Instant.ofEpochSecond(Long.parseLong(own.tag("since").substring("since=".length())));
        return new BackupPasses.Parent(entry.id, since, own.instant());
      }
    }
    return new BackupPasses.Parent(own.id, Instant.MAX, Instant.MAX);
  }

  /// The tag of the run that has made a backup.
  Optional<String> runOf(VolumeSnapshot backup) {
    return all.stream()
        .filter(entry -> entry.id.equals(backup.getId()))
        .map(entry -> entry.tag("run"))
        .findAny();
  }

  /// The tags of the runs that have made a series' scheduled backups before a time.
  List<String> runsBefore(String series, Instant time) {
    return all.stream()
        .filter(entry -> entry.tags.containsAll(List.of(SCHEDULED, series)))
        .filter(entry -> entry.instant().isBefore(time) && !entry.tag("run").isEmpty())
        .map(entry -> entry.tag("run"))
        .toList();
  }

  /// The tags of the void runs.
  Set<String> voided() {
    return all.stream()
        .filter(entry -> entry.tags.contains(VOID) && !entry.tag("run").isEmpty())
        .map(entry -> entry.tag("run"))
        .collect(Collectors.toSet());
  }
}
