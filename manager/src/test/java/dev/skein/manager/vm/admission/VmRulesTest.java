package dev.skein.manager.vm.admission;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.TextFormat;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.image.admission.ImageAdmission;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.plan.World;
import dev.skein.manager.plan.schedule.PlacementReasons;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.service.Defaults;
import dev.skein.model.vm.CpuModels;
import dev.skein.model.vm.Discs;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.Firmware;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.ImageRef;
import dev.skein.proto.v1.NodeRefusal;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.proto.v1.VmSupport;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.security.SecureRandom;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Services of virtual machines, from their admission to their nodes.
class VmRulesTest {
  private static final String KEPT = "mounts {type: MOUNT_TYPE_VOLUME source: 'erp' target: '/'}";

  private final World world = new World();
  private final Admission admission = new Admission(List::of, new SecureRandom());

  private static ServiceSpec.Builder machine(String image, String container, String task)
      throws Exception {
    var text =
        "name: 'erp' task_template {runtime: 'vm' container_spec {image: '%s' %s} %s}"
            .formatted(image, container, task);
    return TextFormat.parse(text, ServiceSpec.class).toBuilder();
  }

  private List<String> admit(Mutation mutation) throws Rejection {
    var admitted = admission.admit(world.state(), mutation);
    admitted.changes().forEach(world::change);
    return admitted.warnings();
  }

  private List<String> create(ServiceSpec.Builder spec) throws Rejection {
    var request = CreateServiceRequest.newBuilder().setSpec(spec).build();
    return admit(new Mutation.CreateService(request, spec.getName(), world.now()));
  }

  private void update(ServiceSpec.Builder spec, boolean byDocker) throws Rejection {
    var request = UpdateServiceRequest.newBuilder().setRef("erp").setKeepBeyondDocker(byDocker);
    admit(new Mutation.UpdateService(request.setSpec(spec).build(), world.now()));
  }

  private ServiceSpec.Builder withImage(String image) {
    var spec = world.service("erp").getSpec().toBuilder();
    spec.getTaskTemplateBuilder().getContainerSpecBuilder().setImage(image);
    return spec;
  }

  private TaskSpec template() {
    return world.service("erp").getSpec().getTaskTemplate();
  }

  private void store(int version, String label, String value) {
    var image =
        Image.newBuilder()
            .setId("sha256:" + Integer.toString(version).repeat(64))
            .addTags("docker.io/library/legacy:" + version)
            .putLabels(Vms.LABEL + label, value);
    world.change(ChangeSets.create(Kinds.IMAGE, image.build()));
  }

  private static ServiceSpec.Builder withUserData(String data) throws Exception {
    return machine("legacy", "", "vm {memory_bytes: 268435456 user_data: '%s'}".formatted(data));
  }

  @Test
  void userDataThatCloudInitWouldIgnoreIsRefused() throws Exception {
    assertThatThrownBy(() -> create(withUserData("ssh_pwauth: false")))
        .hasMessageContaining("begin it with #cloud-config or #!");
    assertThat(create(withUserData("\\n#cloud-config\\nssh_pwauth: false"))).isEmpty();
    assertThatThrownBy(() -> update(withUserData("ufw enable"), false))
        .hasMessageContaining("begin it with #cloud-config or #!");
  }

  @Test
  void userDataForAnotherAgentGetsOnlyAWarning() throws Exception {
    assertThat(create(withUserData("<powershell>dir</powershell>")))
        .singleElement()
        .asString()
        .contains("cloud-init ignores");
  }

  @Test
  void aDiscIsPinnedAndKeepsItsImageOnlyUntilItIsEjected() throws Exception {
    store(1, "cpus", "1");
    var digest = "sha256:" + "1".repeat(64);
    var disc = " mounts {%s}".formatted(Discs.mount(0, "legacy:1"));
    create(machine("empty", KEPT + disc, "vm {disk_bus: DISK_BUS_SATA}"));
    assertThat(Discs.of(template())).containsExactly(Discs.mount(0, "legacy:1@" + digest));
    var removal = new ImageAdmission.Remove(ImageRef.newBuilder().setRef("legacy:1").build());
    assertThatThrownBy(() -> admit(removal)).hasMessageContaining("service erp names it");

    update(withImage("empty").setTaskTemplate(Discs.ejected(template())), false);
    admit(removal);

    assertThat(world.state().objects(Kinds.IMAGE).get(digest)).isNull();
    var back = UpdateServiceRequest.newBuilder().setRef("erp").setRollback(true).build();
    assertThatThrownBy(() -> admit(new Mutation.UpdateService(back, world.now())))
        .hasMessageContaining("would insert the disc legacy:1, which is no image of the cluster");
  }

  private void host(String name, long memoryBytes, VmSupport.Builder support) {
    world
        .nodes(name)
        .node(
            name,
            node -> {
              var description =
                  node.getDescriptionBuilder()
                      .setFeatureLevel(FeatureLevels.PROGRAM)
                      .setVm(support);
              description.addCapabilitiesBuilder().setName("vm").setAvailable(true);
              description.getResourcesBuilder().setMemoryBytes(memoryBytes);
              return node;
            });
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      textBlock =
          """
          args: 'sh'                | "" | setting 'args'
          dir: '/srv'               | "" | setting 'workdir'
          capability_add: 'CHOWN'   | "" | setting 'capability-add'
          system: true              | "" | setting 'system'
          mounts {source: '/a' target: '/dev/a'} | "" | can't have the bind mount
          mounts {type: MOUNT_TYPE_VOLUME source: 'a' target: '/data'} | "" | volume mount at '/data'
          mounts {type: MOUNT_TYPE_VOLUME source: 'a' target: '/dev/a'} | "" | needs a size
          mounts {type: MOUNT_TYPE_VOLUME source: 'a' target: '/dev/a,b'} | "" | invalid disk name
          mounts {type: MOUNT_TYPE_VOLUME source: '../a' target: '/'} | "" | invalid volume name
          mounts {type: MOUNT_TYPE_VOLUME source: 'a' target: '/' read_only: true} | "" | read-only
          mounts {type: MOUNT_TYPE_VOLUME source: 'a' target: '/' volume_options {disk_bytes: 10}} | "" | write a unit
          mounts {type: MOUNT_TYPE_IMAGE source: 'A' target: '/cdrom/0' read_only: true} | "" | invalid image 'A'
          mounts {type: MOUNT_TYPE_IMAGE source: 'a' target: '/cdrom/4' read_only: true} | "" | invalid disc
          mounts {type: MOUNT_TYPE_IMAGE source: 'a' target: '/cdrom/0'} | "" | is read-only
          "" | vm {boot_cdrom: true}               | give it one with --cdrom
          "" | networks {target: 'host'}           | network host
          "" | vm {cpus: 256}                      | 1 to 255
          "" | vm {firmware: FIRMWARE_UEFI disk_bus: DISK_BUS_SAS} | use sata or virtio
          "" | vm {secure_boot: true firmware: FIRMWARE_BIOS} | Secure Boot needs UEFI
          "" | vm {secure_boot: true disk_bus: DISK_BUS_IDE} | give --disk-bus sata
          "" | vm {secure_boot: true machine_type: 'pc-i440fx-7.2'} | not work on pc-i440fx-7.2
          "" | vm {card_names: 'eth0'}             | names like ens192
          "" | vm {card_names: 'ens192' disk_bus: DISK_BUS_IDE} | for ens192, give --disk-bus sata
          "" | vm {card_names: 'ens3,enp0s4' machine_type: 'pc-i440fx-7.2'} | either the card names
          "" | vm {memory_bytes: 4096}             | write a unit
          "" | vm {machine_type: 'q35,accel=kvm'}  | without options
          "" | vm {cpu_model: 'Westmere,+vmx'}     | invalid CPU flag 'vmx'
          "" | vm {cpu_model: ',+avx'}             | invalid cpu-model
          "" | vm {cpu_model: 'host,+avx'}         | differs from node to node
          "" | vm {cpu_model: 'host'}              | differs from node to node
          "" | vm {pci_devices: '01:00.0'}         | lspci -D
          "" | vm {ssh_keys: 'BEGIN PRIVATE KEY'}  | SSH key 1 is no public key
          "" | resources {limits {memory_bytes: 600000000}} | its guest has 512 MiB
          """)
  void whatAMachineCannotHonourIsRefusedByName(String container, String task, String reason) {
    assertThatThrownBy(() -> create(machine("legacy", container, task)))
        .isInstanceOf(Rejection.class)
        .hasMessageContaining(reason)
        .hasMessageNotContaining("PRIVATE");
  }

  @Test
  void otherRuntimesHaveNoHardwareAndRunNoMachinesImage() throws Exception {
    store(1, "cpus", "2");
    var spec = machine("legacy:1", "", "vm {cpus: 2}");
    spec.getTaskTemplateBuilder().setRuntime("container");
    assertThatThrownBy(() -> create(spec)).hasMessageContaining("only the runtime vm");
    spec.getTaskTemplateBuilder().clearVm();
    assertThatThrownBy(() -> create(spec)).hasMessageContaining("run it with --vm");
  }

  @Test
  void aDiskHasOneWriter() throws Exception {
    var spec = machine("legacy", KEPT, "");
    spec.getModeBuilder().getReplicatedBuilder().setReplicas(2);
    assertThatThrownBy(() -> create(spec)).hasMessageContaining("erp-{{.Task.Slot}}");
    var container = spec.getTaskTemplateBuilder().getContainerSpecBuilder();
    container.getMountsBuilder(0).setSource("erp-{{.Task.Slot}}");
    create(spec);
    TextFormat.merge("update_config {order: UPDATE_ORDER_START_FIRST}", spec);
    assertThatThrownBy(() -> update(spec, false)).hasMessageContaining("use stop-first");
  }

  @Test
  void theHardwareFollowsTheImageUnlessTheUserHasChosenIt() throws Exception {
    store(1, "firmware", "uefi");
    store(2, "memory", Long.toString(2L << 30));
    store(3, "cpus", "many");
    assertThat(create(machine("legacy:1", "", "vm {cpus: 4}"))).isEmpty();
    assertThat(Vms.hardware(template()).getFirmware()).isEqualTo(Firmware.FIRMWARE_UEFI);

    update(withImage("legacy:2"), false);
    assertThat(Vms.hardware(template()).getFirmware()).isEqualTo(Firmware.FIRMWARE_BIOS);
    assertThat(Vms.hardware(template()).getCpus()).isEqualTo(4);
    assertThat(Vms.reservations(template()).getMemoryBytes()).isEqualTo(2L << 30);
    assertThatThrownBy(() -> update(withImage("legacy:3"), false))
        .hasMessageContaining("label dev.skein.vm.cpus must be a number");
  }

  @Test
  void aRegistrysImageCannotTakeMoreMemoryThanIsReserved() throws Exception {
    assertThat(create(machine("quay.io/a/b", "", "")))
        .singleElement()
        .asString()
        .contains("512 MiB");
    var labels = Map.of(Vms.LABEL + "memory", Long.toString(8L << 30));
    assertThat(Vms.filled(template().getVm(), labels).getMemoryBytes()).isEqualTo(512L << 20);
  }

  @Test
  void aKeptDiskHoldsTheServiceToItsImage() throws Exception {
    var digest = "@sha256:" + "1".repeat(64);
    create(machine("legacy:1" + digest, KEPT, ""));
    update(withImage("renamed:1" + digest), false);
    assertThatThrownBy(() -> update(withImage("renamed:1@sha256:" + "2".repeat(64)), false))
        .hasMessageContainingAll("can't change its image", "--keep-disk-rm");
    update(machine("legacy:2", KEPT.replace("erp", "erp2"), ""), false);
    assertThat(template().getContainerSpec().getImage()).isEqualTo("legacy:2");
  }

  @Test
  void anUpdateByDockersClientChangesNoMachine() throws Exception {
    var disk = "mounts {type: MOUNT_TYPE_VOLUME source: 'a' target: '/dev/a' %s}";
    create(
        machine("legacy", disk.formatted("volume_options {disk_bytes: 2097152}"), "vm {cpus: 2}"));
    var before = template();
    var sent =
        machine("legacy", disk.formatted("") + " init: false privileges {} dns_config {}", "");
    sent.getTaskTemplateBuilder().clearRuntime();
    update(sent, true);
    assertThat(template()).isEqualTo(before);
    assertThat(Defaults.stopGracePeriod(template())).hasMinutes(2);
  }

  private void offer(String node, String feature) {
    world.node(
        node,
        edited -> {
          var capability = edited.getDescriptionBuilder().addCapabilitiesBuilder();
          capability.setName(Vms.capability(feature)).setAvailable(true);
          return edited;
        });
  }

  private String refusals() {
    return new PlacementReasons(world.settle().state()).refusals(world.slot("erp", 1)).toString();
  }

  @Test
  void aMachineWaitsUntilANodeOffersItsTpmAndSecureBoot() throws Exception {
    store(1, "tpm", "true");
    host("n", 8L << 30, VmSupport.newBuilder().setUefi(true));
    create(machine("legacy:1", "", "vm {secure_boot: true}"));
    assertThat(refusals()).contains("install the package swtpm");
    offer("n", Vms.TPM);
    assertThat(refusals()).contains("no firmware with Secure Boot");
    offer("n", Vms.SECURE_BOOT);
    assertThat(world.work().running("erp")).hasSize(1);
  }

  @Test
  void aFlagTurnsOffTheTpmThatAnImageAsksFor() throws Exception {
    store(1, "tpm", "true");
    store(2, "tpm", "yes");
    create(machine("legacy:1", "", "vm {tpm: false}"));
    assertThat(Vms.hardware(template()).getTpm()).isFalse();
    assertThatThrownBy(() -> update(withImage("legacy:2"), false))
        .hasMessageContaining("label dev.skein.vm.tpm must be true or false");
  }

  @Test
  void aMachineWaitsForANodeWithItsMemoryAndHardware() throws Exception {
    var able =
        VmSupport.newBuilder().setUefi(true).addMachineTypes("pc-q35-7.2").addCpuModels("Nehalem");
    host("small", 1L << 30, able);
    host("bios", 8L << 30, able.clone().clearUefi());
    host("old", 8L << 30, able.clone().clearMachineTypes());
    host("other", 8L << 30, able.clone().clearCpuModels());
    create(
        machine(
            "legacy",
            "",
            "vm {memory_bytes: 2147483648 firmware: FIRMWARE_UEFI machine_type: 'pc-q35-7.2'"
                + " cpu_model: 'Nehalem'}"));
    var task = world.settle().slot("erp", 1);
    assertThat(task.getStatus().getErr())
        .contains("CPU model not available on 3 nodes", "insufficient resources on 1 node");
    assertThat(
            new PlacementReasons(world.state())
                .refusals(task).stream().map(NodeRefusal::getReason).toList().toString())
        .contains("ovmf", "machine type pc-q35-7.2", "CPU model Nehalem");

    host("fit", 8L << 30, able);
    assertThat(world.work().running("erp")).extracting(Task::getNodeId).containsExactly("fit");
  }

  @Test
  void aNodeThatLacksAFlagLacksTheModel() {
    var node = VmSupport.newBuilder().addCpuModels("Westmere-v1").addCpuFlags("avx").build();

    assertThat(CpuModels.lack(node, "Westmere-v1,+avx")).isNull();
    assertThat(CpuModels.lack(node, "Westmere-v1,+avx,+hv-time")).isEqualTo("CPU flag hv-time");
  }
}
