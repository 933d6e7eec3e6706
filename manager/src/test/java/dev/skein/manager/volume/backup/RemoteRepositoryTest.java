package dev.skein.manager.volume.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.skein.manager.plan.World;
import dev.skein.manager.volume.plan.VolumeWorld;
import dev.skein.manager.volume.remote.RemoteRepository;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.VolumeAnswer;
import dev.skein.state.ChangeSets;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/// Node `z` has opened a directory repository.
class RemoteRepositoryTest {
  private final World world = VolumeWorld.create("z");
  private final Set<String> sharing = new HashSet<>(Set.of("z"));
  private final List<String> passwords = new ArrayList<>();
  private final VolumeQueries questions =
      new VolumeQueries(this::answer, new IdSource(new SplittableRandom(1)));

  private CompletableFuture<Boolean> answer(String node, DispatcherMessage message) {
    passwords.add(
        message.getVolumeQuestion().getSnapshots().getRepository().getPassword().toStringUtf8());
    var answer = VolumeAnswer.newBuilder().setId(message.getVolumeQuestion().getId());
    if (!sharing.contains(node)) {
      answer.setError("this node finds no repository at /backups");
    }
    return CompletableFuture.completedFuture(questions.deliver(node, answer.build()));
  }

  private boolean requireShared() throws Exception {
    var repository = Repository.newBuilder().setResticId("id");
    repository.getSpecBuilder().setName("nas").setUrl("/backups");
    return new RemoteRepository(questions, "z").requireShared(world.state(), repository.build());
  }

  @Test
  void aWorkerLooksForTheDirectoryWithItsOwnKey() throws Exception {
    VolumeWorld.join(world, "a");
    sharing.add("a");
    var secret = Config.newBuilder().setId("s");
    secret.getSpecBuilder().setName("restic").setData(ByteString.copyFromUtf8("of the user"));
    world.change(ChangeSets.create(Kinds.SECRET, secret.build()));
    var repository = Repository.newBuilder().setResticId("id");
    repository.getSpecBuilder().setName("nas").setUrl("/backups").setPasswordSecret("restic");
    repository.getKeyringBuilder().setWorkerPassword(ByteString.copyFromUtf8("of workers"));

    assertThat(
            new RemoteRepository(questions, "z").requireShared(world.state(), repository.build()))
        .isTrue();

    assertThat(passwords).containsExactly("of workers");
  }

  @Test
  void aDirectoryThatNoOtherNodeFindsIsRefused() throws Exception {
    assertThat(requireShared()).as("a single node can't tell").isFalse();

    VolumeWorld.join(world, "a");
    VolumeWorld.join(world, "b");
    assertThatThrownBy(this::requireShared)
        .hasMessageContainingAll("don't share the directory /backups", "--no-check");

    sharing.add("b");
    assertThat(requireShared()).isTrue();
  }
}
