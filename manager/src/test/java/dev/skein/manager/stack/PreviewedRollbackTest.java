package dev.skein.manager.stack;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.RollbackStackRequest;
import dev.skein.proto.v1.UpdateServiceRequest;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

final class PreviewedRollbackTest extends StackWorld {
  @BeforeEach
  void deployTwoRevisions() throws Rejection {
    entry("db");
    container("web").addEnv("EDITION=good");
    deployed();
    container("web").setEnv(0, "EDITION=bad");
    deployed();
  }

  private long preview() throws Rejection {
    var request = RollbackStackRequest.newBuilder().setName("shop").setDryRun(true).build();
    return PreviewedRollback.decide(admission(), world.state(), request, Set.of())
        .answer()
        .getSeenIndex();
  }

  private DeployStackResponse confirm(long seen) throws Rejection {
    var request = RollbackStackRequest.newBuilder().setName("shop").setSeenIndex(seen).build();
    return commit(PreviewedRollback.decide(admission(), world.state(), request, Set.of()));
  }

  private void labelByHand(String name) throws Rejection {
    var spec = service(name).getSpec().toBuilder().putLabels("by", "hand");
    var update = UpdateServiceRequest.newBuilder().setRef(name).setSpec(spec);
    admit(new Mutation.UpdateService(update.build(), world.now()));
  }

  @Test
  void theSecondConfirmationOfOnePreviewIsRefused() throws Rejection {
    var seen = preview();
    confirm(seen);
    assertThatThrownBy(() -> confirm(seen)).hasMessageContaining("stack shop has changed since");
    finish();
    assertThatThrownBy(() -> confirm(seen)).hasMessageContaining("stack shop has changed since");
    assertThat(service("web").getSpec().getTaskTemplate().getContainerSpec().getEnvList())
        .containsExactly("EDITION=good");
  }

  @Test
  void anUpdateThatThePreviewDidNotShowIsNotUndone() throws Rejection {
    var seen = preview();
    labelByHand("web");
    assertThatThrownBy(() -> confirm(seen)).hasMessageContaining("service web has changed since");
    assertThat(confirm(preview()).getRevision()).isEqualTo(3);
  }

  @Test
  void changesOutsideTheStackDoNotMatter() throws Rejection {
    var seen = preview();
    createByHand(spec("other").clearLabels());
    assertThat(confirm(seen).getRevision()).isEqualTo(3);
  }
}
