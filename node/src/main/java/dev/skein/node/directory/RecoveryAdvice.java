package dev.skein.node.directory;

import dev.skein.proto.v1.NodeRecord;
import dev.skein.proto.v1.NodeRole;
import dev.skein.state.ratis.RaftStorageException;
import java.io.IOException;
import java.nio.file.Files;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Explains how to recover a node with unusable files, with the exact commands.
public final class RecoveryAdvice {

  private static final Pattern UNWRITABLE =
      Pattern.compile("No space left on device|Disk quota exceeded|Read-only file system");

  private RecoveryAdvice() {}

  /// The damage, followed by the ways to recover.
  ///
  /// @param record null if the record itself is damaged
  public static IOException explained(
      IOException damage, DaemonFiles files, @Nullable NodeRecord record) {
    var text = new StringBuilder(String.valueOf(damage.getMessage()));
    if (UNWRITABLE.matcher(text).find()) {
      text.append("\nLet ")
          .append(files.root())
          .append(" take writes again, and delete none of its files.");
      return new IOException(text.toString(), damage);
    }
    text.append("\nNothing was changed. Put back what is missing if you still have it; else:");
    var manager = record != null && record.getRole() == NodeRole.NODE_ROLE_MANAGER;
    var id = record == null ? "ID" : record.getNodeId();
    if (record == null || !manager || record.getManagersCount() > 1) {
      var role = manager ? "manager" : "worker";
      text.append("\n- Make this node a new one. At a manager that works:");
      if (record == null || manager) {
        text.append("\n    skein node demote ").append(id);
      }
      text.append("\n    skein node rm --force ")
          .append(id)
          .append("\n    skein swarm join-token ")
          .append(role)
          .append(
              "\n  Only if those succeed: run this here, and then what join-token printed:\n    ")
          .append(removal(files))
          .append("\n    skein daemon");
    }
    if (record == null || manager) {
      text.append("\n- If no other manager is left: restore ")
          .append(files.root())
          .append(" from a backup, or run \"skein swarm restore\" on an empty node");
      if (damage instanceof RaftStorageException storage && isOfLog(storage)) {
        text.append(".\n  As a last resort, continue with what is left of the swarm's state.")
            .append(" This gives up all changes from the damage on:\n")
            .append("    skein daemon --force-new-cluster");
      }
    }
    return new IOException(text.toString(), damage);
  }

  /// The command that deletes the node's state. It must spare the users' volumes.
  private static String removal(DaemonFiles files) {
    return Files.exists(files.root().resolve("volumes"))
        ? "find " + files.root() + " -mindepth 1 -maxdepth 1 ! -name volumes -exec rm -r {} +"
        : "rm -r " + files.root();
  }

  /// Whether `--force-new-cluster` can recover: only if the damage is in the log's directory, not
  /// in the member's identity or a snapshot.
  private static boolean isOfLog(RaftStorageException damage) {
    for (var part : damage.file()) {
      if (part.endsWith("current")) {
        return true;
      }
    }
    return false;
  }
}
