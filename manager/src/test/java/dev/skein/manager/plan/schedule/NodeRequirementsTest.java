package dev.skein.manager.plan.schedule;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.GitCommit;
import dev.skein.proto.v1.SpecRevision;
import org.junit.jupiter.api.Test;

final class NodeRequirementsTest {
  @Test
  void theCommitOfAnEarlierRevisionNeedsNoNewerWorker() {
    var plain = SpecRevision.getDefaultInstance();
    var committed = plain.toBuilder().setCommit(GitCommit.newBuilder().setId("3f2a9c1d")).build();

    assertThat(NodeRequirements.of(committed).featureLevel())
        .isEqualTo(NodeRequirements.of(plain).featureLevel());
  }
}
