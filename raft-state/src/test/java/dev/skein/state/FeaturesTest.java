package dev.skein.state;

import static dev.skein.state.Fixtures.applied;
import static dev.skein.state.Fixtures.cluster;
import static dev.skein.state.Fixtures.node;
import static dev.skein.state.Fixtures.service;
import static dev.skein.state.Fixtures.set;
import static dev.skein.state.Fixtures.task;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.UnknownFieldSet;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.NodeSpec;
import dev.skein.proto.v1.Object;
import dev.skein.proto.v1.SnapshotHeader;
import dev.skein.proto.v1.Task;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

class FeaturesTest {
  private static final UnknownFieldSet NEWER =
      UnknownFieldSet.newBuilder()
          .addField(900, UnknownFieldSet.Field.newBuilder().addVarint(1).build())
          .build();

  private final ClusterStateMachine machine = new ClusterStateMachine();

  static Stream<Arguments> changesOfNewerPrograms() {
    var task = task("t", "s", 1);
    var odd = task.toBuilder().setDesiredStateValue(999).build();
    var deep = service("s2", "api").toBuilder();
    deep.getSpecBuilder().getTaskTemplateBuilder().getPlacementBuilder().setUnknownFields(NEWER);
    return Stream.of(
        Arguments.of("field 900 of changes", Change.newBuilder().setUnknownFields(NEWER).build()),
        Arguments.of(
            "field 900 of changes.create",
            Change.newBuilder().setCreate(Object.newBuilder().setUnknownFields(NEWER)).build()),
        Arguments.of("value 999 of changes.create.task.desired_state", ChangeSets.create(odd)),
        Arguments.of(
            "field 900 of changes.create.service.spec.task_template.placement",
            ChangeSets.create(deep.build())));
  }

  @ParameterizedTest
  @MethodSource("changesOfNewerPrograms")
  void anEntryWithAnythingUnknownStopsTheManagerAndLeavesTheStateAsItWas(
      String unknown, Change change) {
    machine.apply(1, List.of(set(ChangeSets.create(service("s", "web"))).toByteArray()));
    var entry = newer(set(ChangeSets.create(node("n")), change));
    assertThatThrownBy(() -> machine.apply(2, List.of(entry)))
        .hasMessageContaining("`" + unknown + "`")
        .hasMessageContaining("update skein on this node");
    assertThat(machine.state().index()).isEqualTo(1);
  }

  @Test
  void aNewerProgramsEntryWithNothingUnknownIsApplied() {
    assertThat(machine.apply(1, List.of(newer(set(ChangeSets.create(node("n")))))))
        .containsExactly(ChangeOutcome.ACCEPTED);
  }

  @Test
  void theFirstReleasesRestartWindowIsNoNewerField() throws IOException {
    var old = Task.parseFrom(new byte[] {12 << 3 | 2, 2, 1 << 3, 7});
    assertThat(old.getRestartWindowStart().getSeconds()).isEqualTo(7);
    assertThat(FeatureLevels.beyond(1, old)).isNull();
  }

  @Test
  void aClusterBeyondThisProgramStopsIt() {
    var beyond = cluster("c").toBuilder().setFeatureLevel(FeatureLevels.PROGRAM + 1).build();
    assertThatThrownBy(() -> machine.apply(1, List.of(newer(set(ChangeSets.create(beyond))))))
        .hasMessageContaining("the cluster has feature level " + (FeatureLevels.PROGRAM + 1));
    var state = applied(ClusterState.empty(), ChangeSets.create(beyond));
    assertThatThrownBy(() -> SnapshotCodec.read(new ByteArrayInputStream(written(state))))
        .isInstanceOf(NewerStateException.class)
        .hasMessageContaining("update skein on this node");
  }

  @Test
  void aSnapshotWithAnythingUnknownIsRefused() throws IOException {
    var out = new ByteArrayOutputStream();
    SnapshotHeader.newBuilder()
        .setFormat(SnapshotCodec.FORMAT)
        .setObjectCount(1)
        .setFeatureLevel(FeatureLevels.PROGRAM + 1)
        .build()
        .writeDelimitedTo(out);
    Object.newBuilder()
        .setNode(node("n").toBuilder().setSpec(NodeSpec.newBuilder().setUnknownFields(NEWER)))
        .build()
        .writeDelimitedTo(out);
    assertThatThrownBy(() -> SnapshotCodec.read(new ByteArrayInputStream(out.toByteArray())))
        .isInstanceOf(NewerStateException.class)
        .hasMessageContaining("`field 900 of node.spec`");
  }

  private static byte[] newer(ChangeSet set) {
    return set.toBuilder().setFeatureLevel(FeatureLevels.PROGRAM + 1).build().toByteArray();
  }

  private static byte[] written(ClusterState state) throws IOException {
    var out = new ByteArrayOutputStream();
    SnapshotCodec.write(state, out);
    return out.toByteArray();
  }
}
