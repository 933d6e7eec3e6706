package dev.skein.manager.service.admission;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatNoException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.TextFormat;
import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.ServiceSpec;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ContainerRulesTest {

  private static ServiceSpec service(String task) throws Exception {
    return TextFormat.parse("name: 'web' task_template {" + task + "}", ServiceSpec.class);
  }

  private static ServiceSpec container(String settings) throws Exception {
    return service("container_spec {image: 'nginx' " + settings + "}");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          mounts {source: '/a' target: 'b'} | invalid mount target 'b'
          mounts {source: 'a' target: '/b'} | invalid bind mount source 'a'
          mounts {source: '/a' target: '/b/..'} | can't be '/'
          mounts [{source: '/a' target: '/b'}, {source: '/c' target: '/b/'}] | duplicate mount point
          mounts {source: '/a' target: '/b' tmpfs_options {}} | options of another type
          mounts {source: '/a' target: '/b' bind_options {propagation: 'x'}} | invalid propagation
          mounts {source: '/{{.Nothing}}' target: '/b'} | Nothing
          mounts {type: MOUNT_TYPE_TMPFS source: 'a' target: '/b'} | a tmpfs has no source
          mounts {type: MOUNT_TYPE_VOLUME source: '../{{.Task.Slot}}' target: '/b'} | volume name
          mounts {type: MOUNT_TYPE_VOLUME target: '/b' volume_options {subpath: '..'}} | subpath
          mounts {type: MOUNT_TYPE_IMAGE target: '/b'} | invalid image ''
          mounts {type: MOUNT_TYPE_IMAGE source: 'a' target: '/b' image_options {subpath: '..'}} | within the image
          mounts {type: MOUNT_TYPE_VOLUME target: '/b' volume_options {seed_image: 'A B'}} | invalid image 'A B'
          shm_size: -1 | invalid shm-size
          capability_add: 'FLY' | unknown capability 'CAP_FLY'
          sysctls {key: 'vm.swappiness' value: '1'} | set it on the node
          ulimits {name: 'nofile' soft: -1 hard: 5} | must not exceed
          oom_score_adj: 1001 | between -1000 and 1000
          hosts: 'db 10.0.0.1' | invalid host
          dns_config {nameservers: '10.1'} | must be an IP address
          privileges {seccomp {mode: 'custom'}} | needs a profile
          privileges {seccomp {mode: 'custom' profile: '{"defaultAction": "a",}'}} | not JSON at line 1
          privileges {seccomp {mode: 'custom' profile: '{"syscalls": []}'}} | with a defaultAction
          """)
  void invalidSettingsAreRefusedWithTheReason(String settings, String reason) throws Exception {
    var spec = container(settings);
    assertThatThrownBy(() -> ServiceSpecRules.check(spec))
        .isInstanceOf(Rejection.class)
        .hasMessageContaining(reason);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "env: 'UNSET'",
        "args: '--rule=Host(`{{ normalize .Name }}`)'",
        "healthcheck {retries: 5}",
        "hosts: 'host-gateway node'",
        "mounts {type: MOUNT_TYPE_VOLUME source: '{{.Node.Hostname}}-{{.Task.Slot}}' target: '/b'}"
      })
  void whatStackFilesHaveIsAdmitted(String settings) throws Exception {
    assertThatNoException().isThrownBy(() -> ServiceSpecRules.check(container(settings)));
  }

  @Test
  void mistakesThatDockerAcceptsOnlyGetWarnings() throws Exception {
    var spec =
        ContainerRules.withoutEmptySettings(
            service(
                """
                container_spec {image: 'nginx' healthcheck {test: ['CMD-SHELL', 'a', 'b']}}
                networks {aliases: 'd b' driver_opts {key: 'a' value: 'b'}}
                resources {limits {pids: -1}}
                """));
    ServiceSpecRules.check(spec);
    assertThat(String.join("; ", SpecWarnings.in(spec)))
        .contains("only the first text", "no DNS name", "option a has no effect");
  }

  @Test
  void aProcessHasNoSettingsOfContainers() throws Exception {
    var spec = service("runtime: 'process' container_spec {args: 'true' read_only: true}");
    assertThatThrownBy(() -> ServiceSpecRules.check(spec))
        .hasMessageContaining("only containers have the setting 'read-only'");
  }

  @Test
  void emptySettingsAreNotStored() throws Exception {
    assertThat(
            ContainerRules.withoutEmptySettings(
                container("init: false dns_config {} privileges {}")))
        .isEqualTo(container(""));
  }
}
