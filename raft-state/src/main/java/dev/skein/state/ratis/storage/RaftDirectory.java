package dev.skein.state.ratis.storage;

import dev.skein.common.file.DurableFile;
import dev.skein.state.ratis.RaftConfig;
import dev.skein.state.ratis.RaftMember;
import dev.skein.state.ratis.RaftStorageException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;

/// A member's directory and identity.
///
/// `identity` is text, `name=value` a line: format, cluster, member, and the first members of the
/// group. The first members are kept because a crash before the first configuration entry would
/// otherwise lose them. Ratis' own storage is under `raft/`.
///
/// @param root the directory
/// @param clusterId the cluster it belongs to
/// @param memberId the member it belongs to
/// @param bootstrap the first members, empty if this member was added later
public record RaftDirectory(
    Path root, String clusterId, String memberId, List<RaftMember> bootstrap) {
  private static final int FORMAT = 1;
  private static final String IDENTITY = "identity";
  static final String METADATA = "raft-meta";
  private static final String MEMBER_PREFIX = "bootstrap.";

  /// Opens a member's directory, or makes it.
  ///
  /// @throws RaftStorageException if it belongs to another cluster or member, or is newer
  public static RaftDirectory open(RaftConfig config) throws IOException {
    Path root = config.directory();
    DurableFile.createDirectories(root);
    if (isMade(root)) {
      RaftDirectory found = read(root);
      found.check("cluster", config.clusterId(), found.clusterId);
      found.check("member", config.self().id(), found.memberId);
      return found;
    }
    if (Files.exists(root.resolve("raft")) || DurabilityMark.read(markOf(root)).entry() >= 0) {
      throw lost(root);
    }
    RaftDirectory made =
        new RaftDirectory(root, config.clusterId(), config.self().id(), config.bootstrap());
    made.write();
    return made;
  }

  /// Explains the loss of a member's directory or identity.
  private static RaftStorageException lost(Path root) {
    return Files.exists(root.resolve("raft"))
        ? new RaftStorageException(
            root.resolve(IDENTITY), "is missing although there is a log beside it", null)
        : new RaftStorageException(
            root, "has lost all that this manager has stored: is its disk mounted?", null);
  }

  /// Refuses a directory without the files that every started member has.
  static void requireState(Path root) throws IOException {
    if (!isMade(root)) {
      throw lost(root);
    }
    var _ = StoredVote.read(read(root).metadata());
  }

  /// Whether the directory has an identity.
  static boolean isMade(Path root) {
    return Files.exists(root.resolve(IDENTITY));
  }

  /// Reads an existing directory's identity.
  public static RaftDirectory read(Path root) throws IOException {
    Path file = root.resolve(IDENTITY);
    if (!Files.exists(file)) {
      throw new RaftStorageException(file, "does not exist: no manager's state is here", null);
    }
    Map<String, String> values = new LinkedHashMap<>();
    String text = new String(Files.readAllBytes(file), StandardCharsets.UTF_8);
    for (String line : text.lines().toList()) {
      int equals = line.indexOf('=');
      if (equals < 1) {
        throw new RaftStorageException(file, "has a line that is not name=value", null);
      }
      values.put(line.substring(0, equals), line.substring(equals + 1));
    }
    String format = require(file, values, "format");
    if (!format.equals(Integer.toString(FORMAT))) {
      throw new RaftStorageException(
          file,
          "has format " + format + ", not " + FORMAT + "; use the program that wrote it",
          null);
    }
    List<RaftMember> bootstrap = new ArrayList<>();
    try {
      values.forEach((name, value) -> {
        if (name.startsWith(MEMBER_PREFIX)) {
          bootstrap.add(RaftMember.parse(name.substring(MEMBER_PREFIX.length()), value));
        }
      });
    } catch (IllegalArgumentException e) {
      throw new RaftStorageException(file, "is damaged: " + e.getMessage(), e);
    }
    return new RaftDirectory(
        root, require(file, values, "cluster"), require(file, values, "member"), bootstrap);
  }

  /// The Raft group, the same for all members of a cluster.
  public UUID groupId() {
    return UUID.nameUUIDFromBytes(("skein:" + clusterId).getBytes(StandardCharsets.UTF_8));
  }

  public Path raft() {
    return root.resolve("raft");
  }

  /// The file of the [DurabilityMark]. It is outside the directory, so that restoring an older copy
  /// of the directory does not restore an older mark.
  public Path mark() {
    return markOf(root);
  }

  static Path markOf(Path root) {
    return root.resolveSibling(root.getFileName() + ".mark");
  }

  public Path removed() {
    return root.resolve("removed");
  }

  /// See [RemovedLogData].
  Path removedLogData() {
    return root.resolve("truncated");
  }

  /// Ratis' directory of this group.
  Path group() {
    return raft().resolve(groupId().toString());
  }

  /// Log segments and metadata.
  public Path current() {
    return group().resolve("current");
  }

  /// Term and vote; Ratis creates the file with the directory.
  Path metadata() {
    return current().resolve(METADATA);
  }

  /// Snapshots.
  public Path snapshots() {
    return group().resolve("sm");
  }

  private void write() throws IOException {
    StringBuilder text = new StringBuilder("format=").append(FORMAT).append('\n');
    text.append("cluster=").append(clusterId).append('\n');
    text.append("member=").append(memberId).append('\n');
    for (RaftMember member : bootstrap) {
      text.append(MEMBER_PREFIX).append(member.id()).append('=');
      text.append(member.address()).append('\n');
    }
    DurableFile.write(root.resolve(IDENTITY), text.toString().getBytes(StandardCharsets.UTF_8));
  }

  private void check(String what, String wanted, String found) throws RaftStorageException {
    if (!wanted.equals(found)) {
      throw new RaftStorageException(
          root.resolve(IDENTITY),
          "belongs to " + what + " " + found + ", not " + wanted + "; use another directory",
          null);
    }
  }

  private static String require(Path file, Map<String, String> values, String name)
      throws RaftStorageException {
    String value = values.get(name);
    if (value == null) {
      throw new RaftStorageException(file, "does not tell its " + name, null);
    }
    return value;
  }
}
