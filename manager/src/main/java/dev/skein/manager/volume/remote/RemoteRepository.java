package dev.skein.manager.volume.remote;

import dev.skein.common.time.Times;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.admission.VolumeBackupRules;
import dev.skein.manager.volume.plan.MoveTargets;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.manager.volume.state.BackupRepositories;
import dev.skein.manager.volume.state.RepositoryCredentials;
import dev.skein.model.node.NodeStates;
import dev.skein.model.volume.RepositoryLocation;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.SnapshotList;
import dev.skein.proto.v1.VolumeAnswer;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.proto.v1.VolumeQuestion;
import dev.skein.proto.v1.VolumeSnapshot;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/// Opens repositories through any node that has restic. Thread-safe.
///
/// @param self the id of this node, which is asked first
public record RemoteRepository(VolumeQueries questions, String self) {
  private static final Duration PATIENCE = Duration.ofSeconds(90);

  /// The maximum number of nodes to try, since a directory may be missing on some nodes.
  private static final int NODES_MAX = 3;

  /// The ready nodes that have restic.
  public List<Node> nodes(ClusterState state) throws Rejection {
    var ready =
        state.nodes().values().stream()
            .filter(NodeStates::isReady)
            .sorted(Comparator.comparing(node -> !node.getId().equals(self)))
            .toList();
    var able =
        ready.stream()
            .filter(node -> MoveTargets.lack(node, VolumeJobType.VOLUME_JOB_TYPE_BACKUP) == null)
            .toList();
    if (able.isEmpty()) {
      throw Rejection.precondition("no ready node can run restic: install the package restic");
    }
    return able;
  }

  /// Opens a repository, and creates it if it has no id and there is none at its URL.
  ///
  /// @return its id
  public String open(ClusterState state, Repository repository)
      throws Rejection, InterruptedException {
    // No volume has an empty name, so the answer is short.
    return ask(state, repository, List.of(""), repository.getResticId().isEmpty()).getResticId();
  }

  /// Refuses a directory that the first node has opened if no other node that is asked finds it.
  ///
  /// @param repository with the id that the first node has found
  /// @return false if there is no other node to ask
  public boolean requireShared(ClusterState state, Repository repository)
      throws Rejection, InterruptedException {
    var errors = new ArrayList<String>();
    for (var node : nodes(state).stream().limit(NODES_MAX).skip(1).toList()) {
      try {
        var _ =
            questions.ask(node, question(state, repository, node, List.of(""), false), PATIENCE);
        return true;
      } catch (Rejection failed) {
        errors.add(failed.getMessage());
      }
    }
    if (errors.isEmpty()) {
      return false;
    }
    throw Rejection.precondition(
        "the nodes don't share the directory %s, so its backups would be lost with one node (%s)."
            + " Mount a network share there on every node, or use SFTP or S3. To register it"
            + " anyway, add --no-check",
        repository.getSpec().getUrl(), errors.getFirst());
  }

  /// Lists the snapshots in one repository or in all, with a warning for each unreadable
  /// repository.
  ///
  /// @param volumes empty for all
  public SnapshotList list(ClusterState state, String name, List<String> volumes)
      throws Rejection, InterruptedException {
    var names = BackupRepositories.names(state);
    var list = SnapshotList.newBuilder();
    var found = new ArrayList<VolumeSnapshot>();
    var isOne = !name.isEmpty() || names.size() < 2;
    for (var each : isOne ? List.of(name) : names) {
      var repository = VolumeBackupRules.repository(state, each);
      var stored = repository.getSpec().getName();
      try {
        for (var snapshot : ask(state, repository, volumes, false).getSnapshotsList()) {
          found.add(snapshot.toBuilder().setRepository(stored).build());
        }
      } catch (Rejection unreadable) {
        if (isOne) {
          throw unreadable;
        }
        list.addWarnings(unreadable.getMessage());
      }
    }
    found.sort(Comparator.comparing(VolumeSnapshot::getTime, Times::compare).reversed());
    return list.addAllSnapshots(found).build();
  }

  private VolumeAnswer ask(
      ClusterState state, Repository repository, List<String> volumes, boolean create)
      throws Rejection, InterruptedException {
    var errors = new ArrayList<String>();
    var tries = isDirectory(repository) && !create ? NODES_MAX : 1;
    for (var node : nodes(state).stream().limit(tries).toList()) {
      try {
        return questions.ask(node, question(state, repository, node, volumes, create), PATIENCE);
      } catch (Rejection failed) {
        errors.add(failed.getMessage());
      }
    }
    throw Rejection.precondition(
        "repository %s can't be opened: %s", repository.getSpec().getName(), errors.getFirst());
  }

  private static VolumeQuestion.Builder question(
      ClusterState state, Repository repository, Node node, List<String> volumes, boolean create)
      throws Rejection {
    var question = VolumeQuestion.newBuilder();
    question
        .getSnapshotsBuilder()
        .setRepository(RepositoryCredentials.forNode(state, repository, node.getId()))
        .addAllVolumes(volumes)
        .setCreate(create);
    return question;
  }

  public static boolean isDirectory(Repository repository) {
    return RepositoryLocation.parse(repository.getSpec().getUrl())
        instanceof RepositoryLocation.Directory;
  }
}
