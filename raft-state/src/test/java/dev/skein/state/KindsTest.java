package dev.skein.state;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.Object;
import dev.skein.proto.v1.ObjectKind;
import java.util.Map;
import org.junit.jupiter.api.Test;

class KindsTest {
  @Test
  void everyMemberOfObjectIsAKindWithItsNumber() {
    var members = Object.getDescriptor().getFields();
    assertThat(Kinds.ALL).hasSameSizeAs(members);
    for (var member : members) {
      var kind = Kinds.of(member.getNumber());
      assertThat(kind).hasToString(member.getName());
      assertThat(ObjectKind.forNumber(member.getNumber()))
          .hasToString("OBJECT_KIND_" + member.getName().toUpperCase(java.util.Locale.ROOT));
    }
    assertThat(Kinds.of(0)).isNull();
    assertThat(Kinds.of(members.size() + 1)).isNull();
  }

  @Test
  void aKindIsFoundByItsObjectAndReadsNameAndLabelsFromTheSpec() {
    var kind = Kinds.NETWORK;
    var network = Network.newBuilder();
    network.getSpecBuilder().setName("back").putLabels("tier", "1");
    assertThat(Kinds.of(kind.wrap(network.build()))).isSameAs(kind);
    assertThat(kind.name(network.build())).isEqualTo("back");
    assertThat(kind.labels(network.build())).isEqualTo(Map.of("tier", "1"));
    assertThat(kind.name(network.setPendingDelete(true).build())).isNull();
  }
}
