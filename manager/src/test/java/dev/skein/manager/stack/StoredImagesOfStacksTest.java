package dev.skein.manager.stack;

import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.image.state.ImageReferences;
import dev.skein.proto.v1.Image;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import dev.skein.state.StoredImages;
import java.util.List;
import org.junit.jupiter.api.Test;

class StoredImagesOfStacksTest extends StackWorld {

  @Test
  void keptRevisionsProtectTheirImages() throws Exception {
    // Ended tasks would keep the service's own revisions.
    spec("web").getModeBuilder().getReplicatedBuilder().setReplicas(0);
    var first = store("1");
    container("web").setImage("web@" + first);
    deployed();
    // The service's own rollback target moves on.
    for (var version : List.of("2", "3")) {
      container("web").setImage("web@" + store(version));
      deployed();
    }
    world.changeLeader().passWorking(ofSeconds(5)).pass(StoredImages.GRACE.multipliedBy(2));
    assertThat(new ImageReferences(world.state()).of(first))
        .isEqualTo("a kept revision of a stack");
    assertThat(world.state().objects(Kinds.IMAGE).size()).isEqualTo(3);

    commit(admission().remove(world.state(), "shop", false));
    world.passWorking(ofSeconds(20)).pass(StoredImages.GRACE);
    assertThat(world.state().objects(Kinds.IMAGE).isEmpty()).isTrue();
  }

  /// Records an image without a tag for services of containers, and returns its digest.
  private String store(String digit) {
    spec("web").getTaskTemplateBuilder().setRuntime("container");
    var image = Image.newBuilder().setId("sha256:" + digit.repeat(64)).build();
    world.change(ChangeSets.create(Kinds.IMAGE, image));
    return image.getId();
  }
}
