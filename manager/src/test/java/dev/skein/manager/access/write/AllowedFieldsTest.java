package dev.skein.manager.access.write;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.UnknownFieldSet;
import dev.skein.proto.v1.ConfigSpec;
import dev.skein.proto.v1.NetworkSpec;
import dev.skein.proto.v1.ServiceSpec;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

class AllowedFieldsTest {
  /// The fields that are for admins only.
  private static final Set<String> REFUSED =
      Set.of(
          "ContainerSpec.capability_add",
          "ContainerSpec.devices",
          "VmSpec.arguments",
          "VmSpec.pci_devices",
          "ContainerSpec.host_pid",
          "ContainerSpec.privileged",
          "Ipam.options",
          "MountSpec.bind_options",
          "NetworkAttachmentConfig.driver_opts",
          "NetworkSpec.ingress",
          "PortConfig.task_addr",
          "Privileges.selinux_context",
          "Resources.generic_resources",
          "SeccompOptions.profile");

  private static void collect(Descriptor message, Set<String> all) {
    for (var field : message.getFields()) {
      if (field.getFullName().startsWith("skein.")
          && all.add(field.getFullName())
          && AllowedFields.FIELDS.containsKey(field.getFullName())
          && field.getJavaType() == FieldDescriptor.JavaType.MESSAGE
          && !field.isMapField()) {
        collect(field.getMessageType(), all);
      }
    }
  }

  @Test
  void everyFieldOfASpecIsAllowedOrDeliberatelyRefused() {
    var all = new TreeSet<String>();
    collect(ServiceSpec.getDescriptor(), all);
    collect(NetworkSpec.getDescriptor(), all);
    collect(ConfigSpec.getDescriptor(), all);

    assertThat(all).containsAll(AllowedFields.FIELDS.keySet());
    all.removeAll(AllowedFields.FIELDS.keySet());
    assertThat(all.stream().map(name -> name.replace("skein.v1.", "")))
        .as("list a new field in AllowedFields if it reaches no node and no other stack, else here")
        .containsExactlyInAnyOrderElementsOf(REFUSED);
  }

  @Test
  void anUnlistedOrUnknownFieldIsRefusedAtAnyDepth() {
    var spec = ServiceSpec.newBuilder();
    var port = spec.getEndpointSpecBuilder().addPortsBuilder();
    assertThat(AllowedFields.refused(spec.build())).isNull();
    port.setTaskAddr("10.0.0.1");
    assertThat(AllowedFields.refused(spec.build())).isEqualTo("PortConfig.task_addr");
    var unknown = UnknownFieldSet.Field.newBuilder().addVarint(1).build();
    port.clearTaskAddr()
        .setUnknownFields(UnknownFieldSet.newBuilder().addField(999, unknown).build());
    assertThat(AllowedFields.refused(spec.build())).contains("does not know");
  }
}
