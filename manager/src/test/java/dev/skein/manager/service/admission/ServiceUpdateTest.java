package dev.skein.manager.service.admission;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.admission.Admission;
import dev.skein.manager.admission.Specs;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.RemoveServiceRequest;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.UpdateOrder;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.proto.v1.UpdateState;
import dev.skein.state.ChangeSets;
import dev.skein.state.InMemoryStore;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// What another spec means for a service, and what its user is told.
class ServiceUpdateTest {
  private static final Instant NOW = Instant.parse("2026-01-02T03:04:05Z");

  private final InMemoryStore store = new InMemoryStore();
  private final Admission admission = new Admission(List::of, new SecureRandom());

  private AdmissionResult admit(Mutation mutation) throws Rejection {
    var admitted = admission.admit(store.state(), mutation);
    store.commit(ChangeSets.of(NOW, admitted.changes()));
    return admitted;
  }

  private AdmissionResult create(ServiceSpec spec) throws Rejection {
    return admit(
        new Mutation.CreateService(
            CreateServiceRequest.newBuilder().setSpec(spec).build(), spec.getName(), NOW));
  }

  private AdmissionResult update(ServiceSpec spec) throws Rejection {
    return admit(
        new Mutation.UpdateService(
            UpdateServiceRequest.newBuilder().setRef(spec.getName()).setSpec(spec).build(), NOW));
  }

  private Service web() {
    return Objects.requireNonNull(store.state().service("web"));
  }

  private static ServiceSpec env(String... variables) {
    var spec = Specs.web().toBuilder();
    spec.getTaskTemplateBuilder().getContainerSpecBuilder().addAllEnv(List.of(variables));
    return spec.build();
  }

  private static ServiceSpec image(String image) {
    var spec = Specs.web().toBuilder();
    spec.getTaskTemplateBuilder().clearRuntime().getContainerSpecBuilder().setImage(image);
    return spec.build();
  }

  @Test
  void whatTasksSeeTheSameWayIsNoNewRevisionButStoredAsWritten() throws Rejection {
    create(env("A=1", "B=2"));
    update(env("B=2", "A=1"));
    assertThat(web().getSpecVersion()).isEqualTo(1);
    assertThat(web().getSpec()).isEqualTo(env("B=2", "A=1"));
  }

  @Test
  void processesDoNotBecomeContainers() throws Rejection {
    create(Specs.web());
    assertThatThrownBy(() -> update(image("nginx")))
        .hasMessage(
            "service web runs processes of the host, which have no image, and cannot be updated to"
                + " run nginx: create another service for that");
  }

  @Test
  void containersDoNotBecomeProcesses() throws Rejection {
    create(image("nginx"));
    assertThatThrownBy(() -> update(Specs.web()))
        .hasMessage(
            "service web runs containers of the image nginx and cannot be updated to run processes"
                + " of the host: create another service for that");
    update(image("nginx:1.28"));
    assertThat(web().getSpecVersion()).isEqualTo(2);
  }

  @Test
  void aHostnameOfAProcessGetsAWarningAndGroupsAreRefused() throws Rejection {
    create(Specs.web());
    var named = Specs.web().toBuilder();
    named.getTaskTemplateBuilder().getContainerSpecBuilder().setHostname("box");
    assertThat(update(named.build()).warnings())
        .singleElement()
        .asString()
        .contains("its node's host name");
    var grouped = Specs.web().toBuilder();
    grouped.getTaskTemplateBuilder().getContainerSpecBuilder().addGroups("tape");
    assertThatThrownBy(() -> update(grouped.build())).hasMessageContaining("its user's groups");
  }

  private static ServiceSpec placed(String constraint, String spread) {
    var spec = Specs.web().toBuilder();
    var placement = spec.getTaskTemplateBuilder().getPlacementBuilder().addConstraints(constraint);
    placement.addPreferencesBuilder().getSpreadBuilder().setSpreadDescriptor(spread);
    return spec.build();
  }

  @Test
  void aPreferenceThatNamesNoLabelIsAcceptedWithAWarning() throws Rejection {
    assertThat(create(placed("node.Labels.disk==ssd", "node.role")).warnings())
        .containsExactly(
            "placement preference 'spread=node.role' has no effect: use"
                + " node.labels.NAME or engine.labels.NAME");
    assertThat(update(placed("node.role==worker", "node.labels.zone")).warnings()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"foo==bar", "node.role==boss", "node.ip==10.1", "node.ip==10.0.0.0/40"})
  void aConstraintThatNoNodeCanSatisfyIsRefused(String constraint) throws Rejection {
    var slip = placed(constraint, "node.labels.zone");
    var start = "constraint '" + constraint + "' has the ";
    assertThatThrownBy(() -> create(slip)).hasMessageStartingWith(start);
    create(Specs.web());
    assertThatThrownBy(() -> update(slip))
        .hasMessageStartingWith(start)
        .hasMessageEndingWith("no node satisfies it, so no task can run");
  }

  @Test
  void aNodesNameAsItIsWrittenComesBeforeOneInAnotherCase() throws Rejection {
    store.commit(
        ChangeSets.of(
            NOW,
            ChangeSets.create(Specs.worker("n1", "Alpha")),
            ChangeSets.create(Specs.worker("n2", "alpha"))));
    assertThat(ObjectLookup.node(store.state(), "alpha").getId()).isEqualTo("n2");
    assertThat(ObjectLookup.node(store.state(), "Alpha").getId()).isEqualTo("n1");
    assertThatThrownBy(() -> ObjectLookup.node(store.state(), "ALPHA"))
        .hasMessageContaining("ambiguous");
  }

  @Test
  void aServiceIsFoundByItsNameInAnyCase() throws Rejection {
    create(Specs.named("Web"));
    assertThat(ObjectLookup.service(store.state(), "web").getSpec().getName()).isEqualTo("Web");
    admit(new Mutation.RemoveService(RemoveServiceRequest.newBuilder().setRef("wEB").build()));
    assertThat(store.state().serviceByName("Web")).isNull();
  }

  @Test
  void otherOptionsOfARollbackResumeItAsARollback() throws Rejection {
    create(Specs.web());
    var paused = web().toBuilder();
    paused.getUpdateStatusBuilder().setState(UpdateState.UPDATE_STATE_ROLLBACK_PAUSED);
    store.commit(ChangeSets.of(NOW, ChangeSets.update(paused.build())));
    var spec = Specs.web().toBuilder();
    spec.getRollbackConfigBuilder().setOrder(UpdateOrder.UPDATE_ORDER_STOP_FIRST);
    update(spec.build());
    assertThat(web().getUpdateStatus().getState())
        .isEqualTo(UpdateState.UPDATE_STATE_ROLLBACK_STARTED);
    spec.getRollbackConfigBuilder().setParallelism(2);
    spec.getTaskTemplateBuilder().getContainerSpecBuilder().addEnv("A=1");
    update(spec.build());
    assertThat(web().hasUpdateStatus()).as("a new revision is an update").isFalse();
  }
}
