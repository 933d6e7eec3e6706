package dev.skein.manager.admission;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.task.FileReference;
import dev.skein.model.task.SecretVariables;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.ConfigSpec;
import dev.skein.proto.v1.CreateObjectRequest;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.RemoveObjectRequest;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.UpdateObjectRequest;
import dev.skein.state.ChangeSets;
import dev.skein.state.InMemoryStore;
import dev.skein.state.Kinds;
import java.nio.charset.StandardCharsets;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

final class SecretVariableAdmissionTest {
  private static final Instant NOW = Instant.parse("2026-01-02T03:04:05Z");

  private final InMemoryStore store = new InMemoryStore();
  private final Admission admission = new Admission(List::of, new SecureRandom());

  @Test
  void aVariableRotatesAndKeepsItsSecretInUse() throws Rejection {
    begin("one");
    create(using("A", "b.c-d"));
    rotate("two");
    var task = ObjectLookup.service(store.state(), "web").getSpec().getTaskTemplate();
    assertThat(FileReference.of(task)).map(FileReference::id).containsExactly("v2", "v2");
    var removal =
        RemoveObjectRequest.newBuilder().setKind(ObjectKind.OBJECT_KIND_SECRET).setRef("key");
    assertThatThrownBy(() -> commit(new Mutation.RemoveObject(removal.build())))
        .hasMessageContaining("is in use by the following service: web");
  }

  @Test
  void namesAreValidAndDistinct() throws Rejection {
    begin("one");
    for (var name : List.of("", "1A", "A B", "A=hunter2", "SKEIN_PROBE", "A".repeat(256))) {
      assertThatThrownBy(() -> create(using(name)))
          .hasMessageContaining("invalid environment variable name")
          .hasMessageNotContaining("hunter2");
    }
    assertThatThrownBy(() -> create(using("A", "A"))).hasMessageContaining("A is set from two");
    var clash = using("A");
    clash.getTaskTemplateBuilder().getContainerSpecBuilder().addEnv("A=b");
    assertThatThrownBy(() -> create(clash)).hasMessageContaining("A is set both directly and");
  }

  @Test
  void aProcessGetsNoVariableThatLoadsCodeAsRoot() throws Rejection {
    begin("one");
    for (var name : List.of("LD_PRELOAD", "LD_LIBRARY_PATH", "LD_DEBUG_OUTPUT", "GCONV_PATH")) {
      assertThatThrownBy(() -> create(process(using(name))))
          .hasMessageContaining(name + " configures the C library");
    }
    create(process(using("LD_SDK_KEY", "BASH_ENV")));
  }

  private static ServiceSpec.Builder process(ServiceSpec.Builder spec) {
    spec.getTaskTemplateBuilder().setRuntime("process").getContainerSpecBuilder().addCommand("app");
    return spec;
  }

  @Test
  void aVirtualMachineIsRefused() throws Rejection {
    begin("one");
    var vm = using("A");
    vm.getTaskTemplateBuilder().setRuntime("vm").getContainerSpecBuilder().setImage("debian");
    assertThatThrownBy(() -> create(vm)).hasMessageContaining("a virtual machine can't get");
  }

  @Test
  void theLimitCountsAllVariablesOfATask() throws Rejection {
    begin("x".repeat(SecretVariables.BYTES_MAX - "A=".length()) + "\n");
    assertThatThrownBy(() -> create(using("AB"))).hasMessageContaining("120 KiB");
    assertThatThrownBy(() -> create(using("A", "B"))).hasMessageContaining("120 KiB");
    create(using("A"));
  }

  @Test
  void aRotationIsRefusedIfAVariableCannotHoldTheValue() throws Rejection {
    begin("one");
    create(using("A"));
    assertThatThrownBy(() -> rotate("a\0b"))
        .hasMessage(
            "service web: secret key can't be the environment variable A: it contains a NUL byte."
                + " Mount it as a file instead");
    assertThatThrownBy(() -> rotate("\u00ff")).hasMessageContaining("not UTF-8");
  }

  @Test
  void onlyTrailingNewlinesAreRemoved() {
    var reference = FileReference.of(using("A").getTaskTemplate()).getFirst();
    Map.of("a\n\n", "a", "\n a\nb \n", "\n a\nb ", "a\r\n", "a\r", "\n", "")
        .forEach((data, value) ->
            assertThat(SecretVariables.of(Map.of(reference, ByteString.copyFromUtf8(data))))
                .isEqualTo(Map.of("A", value)));
  }

  private void begin(String data) throws Rejection {
    store.commit(ChangeSets.of(NOW, List.of(ChangeSets.create(Specs.cluster()))));
    var request = CreateObjectRequest.newBuilder().setObject(Kinds.SECRET.wrap(secret(data)));
    commit(new Mutation.CreateObject(request.build(), "v1"));
  }

  private void rotate(String data) throws Rejection {
    var request =
        UpdateObjectRequest.newBuilder().setRef("key").setObject(Kinds.SECRET.wrap(secret(data)));
    commit(new Mutation.UpdateObject(request.build(), "v2", NOW));
  }

  /// @param data one character for each byte
  private static Config secret(String data) {
    var bytes = ByteString.copyFrom(data, StandardCharsets.ISO_8859_1);
    return Config.newBuilder()
        .setSpec(ConfigSpec.newBuilder().setName("key").setData(bytes))
        .build();
  }

  private static ServiceSpec.Builder using(String... names) {
    var spec = Specs.web().toBuilder();
    var container = spec.getTaskTemplateBuilder().getContainerSpecBuilder();
    for (var name : names) {
      container.addSecretEnvBuilder().setName(name).setSecretId("v1").setSecretName("key");
    }
    return spec;
  }

  private void create(ServiceSpec.Builder spec) throws Rejection {
    var request = CreateServiceRequest.newBuilder().setSpec(spec).build();
    commit(new Mutation.CreateService(request, "s1", NOW));
  }

  private void commit(Mutation mutation) throws Rejection {
    store.commit(ChangeSets.of(NOW, admission.admit(store.state(), mutation).changes()));
  }
}
