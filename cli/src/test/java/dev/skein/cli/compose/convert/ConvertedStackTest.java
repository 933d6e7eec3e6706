package dev.skein.cli.compose.convert;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import com.google.protobuf.TextFormat;
import dev.skein.cli.compose.model.Diagnostics;
import dev.skein.cli.compose.read.ComposeFiles;
import dev.skein.cli.compose.read.ComposeOptions;
import dev.skein.cli.image.BindImage;
import dev.skein.cli.image.BuildSpec;
import dev.skein.model.image.PullPolicy;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.stack.ComposeOnlyFields;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.Dependency;
import dev.skein.proto.v1.DependencyCondition;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.StackContent;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ConvertedStackTest {
  @TempDir Path directory;

  private Converted convert(String yaml) throws IOException {
    return Converted.of(directory, yaml);
  }

  /// The service `a` with further keys, on line 2.
  private Converted service(String keys) throws IOException {
    return convert("services:\n  a: {image: a, " + keys + "}");
  }

  private void write(String path, String text) throws IOException {
    Files.createDirectories(directory.resolve(path).getParent());
    Files.writeString(directory.resolve(path), text);
  }

  @Test
  void aContainerNameOfTheProjectNamesAnOwnerThatStartsFirst() throws IOException {
    var converted =
        Converted.of(
            directory,
            """
            services:
              vpn: {image: a, container_name: tunnel}
              app: {image: a, network_mode: "container:tunnel", ipc: "service:vpn"}
              web: {image: a, network_mode: "container:tunnel"}
            """);

    var vpn = converted.spec("vpn");
    var app = converted.spec("app").getTaskTemplate();
    assertThat(app.getContainerSpec().getNamespaceOwners().getNetwork()).isEqualTo(vpn.getName());
    assertThat(app.getNetworks(0).getTarget()).isEqualTo("none");
    assertThat(vpn.getTaskTemplate().getContainerSpec().getIpcShareable()).isTrue();
    assertThat(converted.conversion().content().getServicesList())
        .filteredOn(each -> each.getDependsOnCount() == 1)
        .hasSize(2);
    assertThat(service("network_mode: 'container:x'").errors())
        .singleElement()
        .asString()
        .contains("of this project");
  }

  @Test
  void aSpecIsTheOneThatDockersClientSends() throws IOException {
    write("key.txt", "\uFEFFbytes\r\n");
    var converted =
        convert(
            """
            services:
              web:
                image: nginx
                environment: [B=2, A=1, UNSET]
                cap_add: [net_admin, CHOWN]
                cap_drop: [CHOWN, KILL]
                ports: ["90:9/udp", "80:8"]
                networks: {z: {aliases: [www]}, default: null}
                volumes: ["data:/data", "/etc/ssl:/ssl:ro"]
                secrets: [key]
                restart: always
                deploy: {update_config: {order: start-first, monitor: 0s}}
            networks: {z: {driver: bridge}, unused: null}
            volumes: {data: null}
            secrets: {key: {file: key.txt}}
            """);
    var label = "labels { key: 'com.docker.stack.namespace' value: 'shop' }";
    var expected =
        """
        services { spec {
          name: 'shop_web' LABEL labels { key: 'com.docker.stack.image' value: 'nginx' }
          task_template {
            container_spec {
              image: 'nginx:latest' LABEL env: ['A=1', 'B=2', 'UNSET']
              capability_add: ['CAP_CHOWN', 'CAP_NET_ADMIN'] capability_drop: 'CAP_KILL'
              mounts { type: MOUNT_TYPE_VOLUME source: 'shop_data' target: '/data' volume_options { LABEL } }
              mounts { type: MOUNT_TYPE_BIND source: '/etc/ssl' target: '/ssl' read_only: true bind_options { create_mountpoint: true } }
              secrets { secret_name: 'shop_key' file { name: 'key' uid: '0' gid: '0' mode: 292 } }
            }
            resources {} placement {}
            networks { target: 'shop_default' aliases: 'web' }
            networks { target: 'shop_z' aliases: ['www', 'web'] }
          }
          mode { replicated {} }
          update_config { parallelism: 1 order: UPDATE_ORDER_START_FIRST }
          endpoint_spec {
            ports { protocol: PROTOCOL_TCP target_port: 8 published_port: 80 publish_mode: PUBLISH_MODE_INGRESS }
            ports { protocol: PROTOCOL_UDP target_port: 9 published_port: 90 publish_mode: PUBLISH_MODE_INGRESS }
          }
        } }
        networks { name: 'shop_default' LABEL driver: 'overlay' }
        networks { name: 'shop_z' LABEL driver: 'overlay' }
        secrets { name: 'shop_key' LABEL data: '\\357\\273\\277bytes\\r\\n' }
        """;
    assertThat(converted.conversion().content())
        .isEqualTo(TextFormat.parse(expected.replace("LABEL", label), StackContent.class));
    assertThat(converted.errors()).isEmpty();
    assertThat(converted.warnings()).isEmpty();
  }

  /// Keys of a service, and a part of its spec.
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          restart: "no"                                  | restart_policy { condition: RESTART_CONDITION_NONE }
          restart: on-failure:3                          | restart_policy { condition: RESTART_CONDITION_ON_FAILURE max_attempts: 3 }
          restart: "no", deploy: {restart_policy: {delay: 0s}} | restart_policy { delay { } }
          cpus: 0.5, mem_limit: 1g, pids_limit: -1       | limits { nano_cpus: 500000000 memory_bytes: 1073741824 }
          cpu_quota: 50000                               | limits { nano_cpus: 500000000 }
          scale: 0                                       | replicated { replicas: 0 }
          deploy: {mode: replicated-job, replicas: 2}    | replicated_job { max_concurrent: 2 total_completions: 2 }
          platform: linux/arm64/v8                       | platforms { architecture: "arm64" os: "linux" }
          ports: ["127.0.0.1:5432:5432"]                 | host_addr: "127.0.0.1"
          ports: ["[::1]:5432:5432"]                     | host_addr: "::1"
          ports: ["0.0.0.0:1:2", "[::]:1:2"]             | endpoint_spec { ports { protocol: PROTOCOL_TCP target_port: 2 published_port: 1 publish_mode: PUBLISH_MODE_INGRESS } }
          ports: ["8000-8001:80"]                        | target_port: 80 published_port: 8001
          network_mode: none                             | networks { target: "none" } }
          entrypoint: "", command: a                     | command: "" args: "a"
          environment: ["A={{.Task.Slot}}"]              | env: "A={{.Task.Slot}}"
          environment: ["A={{range .}}"]                 | env: "A={{\\"{{\\"}}range .}}"
          extra_hosts: ["h:::1", "g:host-gateway"]       | hosts: "::1 h" hosts: "host-gateway g"
          security_opt: ["seccomp:unconfined", "apparmor=unconfined"] | seccomp { mode: "unconfined" } app_armor { mode: "disabled" }
          tmpfs: "/run:size=1m,mode=700,exec"            | tmpfs_options { size_bytes: 1048576 mode: 448 options { elements: "exec" } }
          volumes: ["~/a:/a"]                            | type: MOUNT_TYPE_BIND source: "/home/me/a"
          volumes: ["/srv/a:/a"]                         | bind_options { create_mountpoint: true }
          x-skein: {canary: 1, progress_deadline: 1m}    | update_config { parallelism: 1 canary: 1 progress_deadline { seconds: 60 } }
          x-skein: {rollback_progress_deadline: 1m}      | rollback_config { parallelism: 1 progress_deadline { seconds: 60 } }
          x-skein: {budget: {max_unavailable: 2}}        | max_unavailable: 2
          x-skein: {restart_backoff: 1m}                 | max_delay { seconds: 60 }
          x-skein: {placement_strategy: binpack}         | strategy: PLACEMENT_STRATEGY_BINPACK
          x-skein: {volume_roaming: true}                | volume_roaming: true
          x-skein: {health_tcp: 1}, healthcheck: {retries: 2} | healthcheck { test: "TCP" test: "1" retries: 2 }
          x-skein: {health_http: 1/up}                   | test: "HTTP" test: "/up" test: "1"
          x-skein: {schedule: "@daily"}                  | schedule { expression: "@daily" }
          x-skein: {schedule: {cron: "@daily", timezone: UTC, concurrency: allow}} | timezone: "UTC" concurrency: SCHEDULE_CONCURRENCY_ALLOW
          x-skein: {schedule: {cron: "@daily", timeout: 10m}} | expression: "@daily" timeout { seconds: 600 }
          x-skein: {autoscale: {max: 3, target_cpu: 50, scale_up_delay: 1s}} | autoscale { max: 3 target_cpu: 50.0 scale_up_delay { seconds: 1 } }
          ports: ["1:2", "3:2"], x-skein: {ports: [{published: 3, proxy_protocol: v2}]} | published_port: 3 publish_mode: PUBLISH_MODE_INGRESS options { proxy_protocol: PROXY_PROTOCOL_V2 }
          """)
  void keysMeanWhatPeopleExpect(String keys, String part) throws IOException {
    var spec = TextFormat.printer().emittingSingleLine(true).printToString(service(keys).spec("a"));
    assertThat(spec).contains(part);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          restart: sometimes                      | .restart: invalid value 'sometimes': use no, always
          cap_add: [FLY]                          | .cap_add: unknown capability 'CAP_FLY'
          sysctls: {vm.max_map_count: 1}          | .sysctls: sysctl 'vm.max_map_count' is not a container's own
          security_opt: ["apparmor:mine"]         | .security_opt[0]: nodes apply no AppArmor profile
          security_opt: ["label:type:svirt_apache_t"] | .security_opt[0]: containers get no SELinux labels
          security_opt: ["label=level:s0:c1,c2"]  | .security_opt[0]: containers get no SELinux labels
          security_opt: [systempaths=unconfined]  | .security_opt[0]: systempaths is not supported
          security_opt: [writable-cgroups=true]   | .security_opt[0]: writable-cgroups is not supported
          security_opt: ["seccomp:missing.json"]  | .security_opt[0]:
          network_mode: other                     | .network_mode: use host, bridge or none
          deploy: {endpoint_mode: x}              | .deploy.endpoint_mode: invalid value 'x': use vip, dnsrr
          deploy: {mode: global, replicas: 2}     | .deploy.replicas: a global service has one task
          ports: ["1-1000:1", "1001-2000:1", "2001-3000:1"] | : 2000 published ports exceed the limit
          mem_limit: 1k                           | : invalid memory limit of 1024 bytes
          volumes: [{type: bind, source: ./no, target: /a}] | .volumes[0]: ./no does not exist
          x-skein: 1                              | .x-skein: must be a mapping
          x-skein: {canry: 1}                     | .x-skein.canry: unknown key: use aliases, autoscale, backup, budget, canary
          x-skein: {canary: [1]}                  | .x-skein.canary: must be a single value
          x-skein: {autoscale: {max: many}}       | .x-skein.autoscale.max: must be a whole number
          x-skein: {autoscale: {target_cpu: 1}}   | : autoscale: max is missing
          x-skein: {ports: [{target: 1}]}         | .x-skein.ports[0]: the service has no such port
          x-skein: {runtime: xen}                 | .x-skein.runtime: invalid value 'xen': use process, container, vm
          x-skein: {vm: {cpu: 1}}                 | .x-skein.vm.cpu: unknown key: use cpus, memory
          x-skein: {vm: {memory: 4096}}           | .x-skein.vm.memory: invalid memory of 4096 bytes
          x-skein: {vm: {ssh_keys: [no.pub]}}     | .x-skein.vm.ssh_keys[0]:
          x-skein: {vm: {disks: [{size: 1g}]}}    | .x-skein.vm.disks[0]: the disk needs a volume
          x-skein: {standby: 30s}                 | .x-skein.standby: must be true or false
          x-skein: {standby: [every]}             | .x-skein.standby: must be a mapping
          x-skein: {standby: {evry: 30s}}         | .x-skein.standby.evry: unknown key: use every, freeze_limit, failover
          x-skein: {standby: {every: 30}}         | .x-skein.standby.every:
          x-skein: {standby: {failover: 3s}}      | .x-skein.standby.failover: must be true or false
          x-skein: {schedule: never}              | :
          """)
  void aMistakeHasOneErrorWithItsPlace(String keys, String error) throws IOException {
    assertThat(service(keys).errors())
        .singleElement()
        .asString()
        .startsWith("compose.yaml:2: services.a" + error);
  }

  @ParameterizedTest
  @ValueSource(strings = {"cpuset", "mem_swappiness"})
  void aZeroThatAsksForSomethingGetsAWarning(String key) throws IOException {
    assertThat(service(key + ": 0").warnings())
        .singleElement()
        .asString()
        .contains(key + ": has no effect");
  }

  @ParameterizedTest
  @ValueSource(strings = {"label:disable", "label=type:spc_t", "label:type:container_runtime_t"})
  void aLabelThatOnlyLiftsSelinuxGetsAWarning(String option) throws IOException {
    var converted = service("security_opt: ['" + option + "']");
    assertThat(converted.errors()).isEmpty();
    assertThat(converted.warnings()).singleElement().asString().contains("has no effect");
  }

  @Test
  void anAnchorMayHoldSkeinsKeys() throws IOException {
    var converted =
        convert(
            """
            x-common: &common {image: a, x-skein: {canary: 1}}
            services: {a: {<<: *common}}
            """);
    assertThat(converted.spec("a").getUpdateConfig().getCanary()).isEqualTo(1);
    assertThat(converted.warnings()).isEmpty();
  }

  @Test
  void aLimitMayBeTheLargestNumber() throws IOException {
    assertThat(
            service("ulimits: {memlock: " + Long.MAX_VALUE + "}")
                .container("a")
                .getUlimits(0)
                .getHard())
        .isEqualTo(Long.MAX_VALUE);
  }

  @Test
  void twoSecretsOfOneNameMustBeTheSame() throws IOException {
    write("same", "hush");
    write("other", "different");
    var yaml =
        """
        services: {a: {image: a, secrets: [one]}, b: {image: b, secrets: [two]}}
        secrets: {one: {name: key, environment: TOKEN}, two: {name: key, file: %s}}
        """;
    assertThat(convert(yaml.formatted("same")).errors()).isEmpty();
    assertThat(convert(yaml.formatted("other")).errors())
        .containsExactly(
            "compose.yaml:2: secrets.two: another one is named key too, and differs: rename one");
  }

  @Test
  void noPartOfABuildIsDropped() throws IOException {
    write("Dockerfile", "FROM scratch");
    assertThat(service("build: {additional_contexts: {base: 'service:gone'}}").errors())
        .singleElement()
        .asString()
        .startsWith(
            "compose.yaml:2: services.a.build.additional_contexts.base: there is no service gone");
    assertThat(
            convert("services: {a: {image: a, build: .}, b: {image: a, build: {tags: [b]}}}")
                .errors())
        .singleElement()
        .asString()
        .contains("another service builds a:latest differently");
  }

  @Test
  void aPathThatCannotExistIsAnError() throws IOException {
    write(
        "compose.yaml",
        """
        services:
          a: {build: {dockerfile: "a\\0"}}
          b: {image: b, volumes: [{type: bind, source: "C:/a", target: /a, x-relative: true}]}
        """);
    var problems = new Diagnostics();
    var project = ComposeFiles.load(ComposeOptions.in(directory, Map.of()), problems);
    var _ = ConvertedStack.of(Objects.requireNonNull(project), problems);
    assertThat(problems.errors())
        .satisfiesExactly(
            error -> assertThat(error).isEqualTo("compose.yaml:2: services.a.build: write a path"),
            error -> assertThat(error).startsWith("compose.yaml:3: services.b.volumes[0]: "));
  }

  @Test
  void tooManyServicesAreRefusedBeforeTheyAreCompared() throws IOException {
    var yaml = new StringBuilder("services:\n");
    for (var i = 0; i < 5000; i++) {
      yaml.append("  s%d: {image: a, volumes_from: [s%d]}\n".formatted(i, i + 1));
    }
    assertThat(convert(yaml + "  s5000: {image: a}").errors())
        .containsExactly(
            "compose.yaml:1: services: a stack has at most 500 services: split the project");
  }

  @Test
  void aWarningIsSaidOnceAndNotForADefault() throws IOException {
    var converted =
        convert(
            """
            services:
              a: {image: a, expose: [1], oom_kill_disable: false, runtime: runc, cpu_shares: 0}
              b: {image: b, expose: [2], network_mode: host, ports: ["1:1"]}
            """);
    assertThat(converted.warnings())
        .extracting(warning -> warning.split(": has no effect", -1)[0])
        .containsExactly("compose.yaml:2: services.a.expose", "compose.yaml:3: services.b.ports");
    assertThat(converted.spec("b").getEndpointSpec().getPortsList()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "security_opt: [no-new-privileges]",
        "tmpfs: [/run, '/tmp:size=1m']",
        "network_mode: host",
        "network_mode: bridge",
        "x-skein: {health_tcp: 80}"
      })
  void whatDockersClientDropsFromAFileIsKept(String key) throws IOException {
    var ours = service("ports: ['1:1'], " + key).spec("a");
    var dockers = service("ports: ['1:1']").spec("a");
    var warnings = new ArrayList<String>();
    assertThat(dockers.getTaskTemplate()).isNotEqualTo(ours.getTaskTemplate());
    assertThat(ComposeOnlyFields.kept(ours, dockers, warnings)).isEqualTo(ours);
    assertThat(warnings).hasSize(1);

    // `docker service update` sends the labels back.
    var updated = dockers.toBuilder().putAllLabels(ours.getLabelsMap()).build();
    assertThat(ComposeOnlyFields.kept(ours, updated, warnings)).isEqualTo(updated);
  }

  @Test
  void aBridgesAddressForPortsIsNotWidened() throws IOException {
    var converted =
        convert(
            """
            services: {a: {image: a, ports: ["1:1"]}}
            networks: {default: {driver_opts: {com.docker.network.bridge.host_binding_ipv4: 127.0.0.1}}}
            """);
    assertThat(converted.spec("a").getEndpointSpec().getPorts(0).getHostAddr())
        .isEqualTo("127.0.0.1");
  }

  @Test
  void aServiceWithoutRestartMayEndUnlessItHasSwarmsKeys() throws IOException {
    var file =
        """
        services:
          buckets: {image: a, deploy: {resources: {limits: {memory: 1g}}}}
          web: {image: a, deploy: {replicas: 2}}
          worker: {image: a, restart: always}
        """;
    var converted = convert(file);
    assertThat(converted.spec("buckets").getTaskTemplate().getRestartPolicy().getCondition())
        .isEqualTo(RestartCondition.RESTART_CONDITION_ON_FAILURE);
    assertThat(List.of("web", "worker"))
        .noneMatch(key -> converted.spec(key).getTaskTemplate().hasRestartPolicy());
  }

  @Test
  void aPullPolicySaysHowLongADigestIsKept() throws IOException {
    var converted =
        convert(
            """
            services:
              a: {image: a, pull_policy: always}
              b: {image: a, pull_policy: every_1w2d3h}
              c: {image: a, pull_policy: refresh, pull_refresh_after: 90m}
              d: {image: a, pull_policy: if_not_present}
              e: {image: a}
            """);
    assertThat(converted.conversion().pullPeriods().values())
        .containsExactlyInAnyOrder(
            Duration.ZERO, Duration.ofHours(219), Duration.ofMinutes(90), ConvertedStack.FOREVER);
  }

  @Test
  void pullPolicyNeverCoversTheStepsWithTheServicesImage() throws IOException {
    var converted =
        convert(
            """
            services:
              a: {image: a, pull_policy: never, pre_start: [{command: x}, {image: b, command: x}]}
            """);
    assertThat(converted.conversion().content().getServicesList())
        .map(each -> PullPolicy.isNever(each.getSpec().getTaskTemplate()))
        .containsExactly(true, false, true);
  }

  @Test
  void anAwaitedServiceIsAJobThatRunsOnce() throws IOException {
    var converted =
        convert(
            """
            services:
              web:
                image: a
                depends_on:
                  migrate: {condition: service_completed_successfully}
                  db: {condition: service_healthy, required: false, restart: true}
              migrate: {image: a, deploy: {update_config: {parallelism: 2}}}
              db: {image: a}
            """);
    assertThat(converted.service("web").getDependsOnList())
        .extracting(
            Dependency::getService,
            Dependency::getCondition,
            Dependency::getOptional,
            Dependency::getRestart)
        .containsExactlyInAnyOrder(
            tuple("shop_migrate", DependencyCondition.DEPENDENCY_CONDITION_COMPLETED, false, false),
            tuple("shop_db", DependencyCondition.DEPENDENCY_CONDITION_HEALTHY, true, true));
    var job = converted.spec("migrate");
    assertThat(job.getMode().hasReplicatedJob()).isTrue();
    assertThat(job.getTaskTemplate().getRestartPolicy().getCondition())
        .isEqualTo(RestartCondition.RESTART_CONDITION_NONE);
    assertThat(converted.warnings())
        .singleElement()
        .asString()
        .contains("update_config: has no effect on a job");
  }

  @Test
  void theStepsOfPreStartAreJobsInTheirOrder() throws IOException {
    var converted =
        convert(
            """
            services:
              web:
                image: a
                user: app
                environment: {A: "1"}
                ports: ["1:1"]
                depends_on: [db]
                deploy: {labels: {traefik.enable: "true"}}
                pre_start:
                  - command: migrate
                  - {image: b, environment: {A: "2"}, per_replica: true}
              db: {image: a}
            """);
    assertThat(converted.conversion().withHooks("shop_web"))
        .containsExactly("shop_web-pre-1", "shop_web-pre-2", "shop_web");
    assertThat(
            Stream.of("web-pre-1", "web-pre-2", "web")
                .map(key -> converted.service(key).getDependsOnList().getLast().getService()))
        .containsExactly("shop_db", "shop_web-pre-1", "shop_web-pre-2");
    assertThat(Stream.of("web-pre-1", "web-pre-2").map(converted::container))
        .extracting(
            ContainerSpec::getImage, ContainerSpec::getUser, each -> each.getEnvList().getLast())
        .containsExactly(tuple("a:latest", "app", "A=1"), tuple("b:latest", "app", "A=2"));
    var first = converted.spec("web-pre-1");
    assertThat(first.getEndpointSpec().getPortsList()).isEmpty();
    assertThat(first.getLabelsMap()).doesNotContainKey("traefik.enable");
    assertThat(first.getTaskTemplate().getNetworks(0).getAliasesList()).isEmpty();
    assertThat(converted.spec("web-pre-2").getMode().hasGlobalJob()).isTrue();
  }

  @Test
  void servicesKeepTheNamesThatOthersUse() throws IOException {
    var converted =
        convert(
            """
            services:
              app.test: {image: a, links: ["db:mysql", db]}
              db: {image: a, container_name: store}
            """);
    assertThat(converted.spec("db").getAliasesList()).containsExactly("mysql", "store");
    assertThat(converted.spec("app-test").getTaskTemplate().getNetworks(0).getAliasesList())
        .containsExactly("app.test");
    assertThat(converted.service("app-test").getDependsOn(0).getService()).isEqualTo("shop_db");
  }

  @Test
  void aNameOrPortOfTwoServicesIsRefused() throws IOException {
    var converted =
        convert(
            """
            services:
              a.b: {image: a, links: ["one:db"]}
              a-b: {image: a, links: ["two:db"]}
              one: {image: a, ports: ["1:1", "2:2/udp"]}
              two: {image: a, ports: ["1:3", "2:2"]}
            """);
    assertThat(converted.errors())
        .satisfiesExactly(
            error -> assertThat(error).contains(":5: services.two.ports: one also publishes 1/tcp"),
            error -> assertThat(error).contains("db would name both two and one"),
            error -> assertThat(error).contains("two services would be named shop_a-b"));
  }

  @Test
  void aProcessNeedsNoImageAndNoOverlayNetwork() throws IOException {
    var converted =
        convert(
            "services: {a: {command: sleep 9, environment: [UNSET], x-skein: {runtime: process}}}");
    var task = converted.spec("a").getTaskTemplate();
    assertThat(RuntimeKind.of(task)).isEqualTo(RuntimeKind.PROCESS);
    assertThat(task.getNetworksList()).isEmpty();
    assertThat(converted.conversion().content().getNetworksList()).isEmpty();
  }

  @Test
  void servicesWithOneImageShareItsBuild() throws IOException {
    write("app/Dockerfile", "FROM scratch");
    var converted =
        convert(
            """
            services:
              a: {image: app, build: ./app}
              b: {image: "app:latest", build: ./app}
              c: {image: docker.io/library/app}
              Own:
                build:
                  context: ./app
                  target: test
                  args: [TOKEN, UNSET]
                  secrets: [token]
                  ssh: [key=/id]
                  additional_contexts: {base: "service:a"}
              pulled: {image: other, build: ./app, pull_policy: always}
            secrets: {token: {environment: TOKEN}}
            """);
    var context = directory.resolve("app").toString();
    assertThat(converted.conversion().builds())
        .hasSize(2)
        .last()
        .isEqualTo(
            new BuildSpec(
                List.of("shop-own:latest"),
                context,
                context + "/Dockerfile",
                "",
                Map.of("TOKEN", "hush"),
                Map.of("base", "docker-image://app"),
                List.of(),
                Map.of("token", new BuildSpec.Secret.Given("hush")),
                List.of("--target=test", "--ssh=key=/id"),
                false));
    assertThat(Stream.of("a", "b", "c", "Own").map(key -> converted.container(key).getImage()))
        .containsExactly("app:latest", "app:latest", "app:latest", "shop-own:latest");
    assertThat(converted.conversion().content().getSecretsList()).isEmpty();

    var different =
        "services: {a: {image: app, build: ./app}, b: {image: app, build: {context: ./app, target:"
            + " b}}}";
    assertThat(convert(different).errors())
        .singleElement()
        .asString()
        .contains("another service builds app:latest differently");
  }

  @ParameterizedTest
  @CsvSource({"./missing, /missing", "., /Dockerfile"})
  void withoutItsFilesAnImageIsPulledOnlyForASwarmFile(String context, String missing)
      throws IOException {
    for (var keys :
        List.of("deploy: {resources: {}}", "deploy: {replicas: 1}, pull_policy: build")) {
      assertThat(service(keys + ", build: " + context).errors())
          .singleElement()
          .asString()
          .contains(missing + " is missing", "remove build");
    }
    assertThat(convert("version: '3'\nservices: {a: {image: a, build: " + context + "}}").errors())
        .isEmpty();
    var named = service("deploy: {replicas: 1}, build: " + context);
    assertThat(named.container("a").getImage()).isEqualTo("a:latest");
    assertThat(named.conversion().builds()).isEmpty();
    assertThat(named.warnings()).singleElement().asString().contains(missing + " is missing");
    assertThat(convert("services: {a: {build: " + context + "}}").errors())
        .singleElement()
        .asString()
        .contains("services.a.build: " + directory + missing + " is missing");
  }

  @Test
  void secretsAndConfigsMustHaveDataWithinTheLimits() throws IOException {
    write("empty", "");
    write("large", "x".repeat(500 << 10));
    var converted =
        convert(
            """
            services: {a: {image: a, secrets: [empty, large, missing, unset], configs: [large]}}
            secrets: {empty: {file: empty}, large: {file: large}, missing: {file: missing}, unset: {environment: UNSET}}
            configs: {large: {file: large}}
            """);
    assertThat(converted.errors())
        .satisfiesExactly(
            error -> assertThat(error).contains(":2: secrets.empty.file: ", "is empty"),
            error -> assertThat(error).contains("secrets.large.file: ", "smaller than 500 KiB"),
            error -> assertThat(error).contains("secrets.missing.file: "),
            error -> assertThat(error).contains("the variable UNSET is not set"));
  }

  @Test
  void relativeBindsBecomeImagesOrVolumes() throws IOException {
    for (var file : List.of("nginx.conf", "site/index.html", "certs/ca.pem")) {
      write(file, "text");
    }
    var yaml =
        """
        services:
          web:
            image: a
            volumes: ["./nginx.conf:/conf:ro", "./site:/site:ro", "./certs:/certs:ro", "./data:/data"]
          renew: {image: a, volumes: ["./certs/:/out"]}
        """;
    var converted = convert(yaml);
    var binds = converted.conversion().binds();
    assertThat(binds)
        .extracting(BindImage::source)
        .containsExactly(
            directory.resolve("nginx.conf"),
            directory.resolve("site"),
            directory.resolve("certs"),
            directory.resolve("data"));
    var mounts = converted.container("web").getMountsList();
    assertThat(mounts)
        .extracting(
            MountSpec::getType,
            MountSpec::getSource,
            MountSpec::getReadOnly,
            mount -> mount.getImageOptions().getSubpath() + mount.getVolumeOptions().getSeedImage())
        .containsExactly(
            tuple(MountType.MOUNT_TYPE_IMAGE, binds.get(0).tag(), true, BindImage.FILE),
            tuple(MountType.MOUNT_TYPE_IMAGE, binds.get(1).tag(), true, ""),
            // Other names would part users from their data.
            tuple(MountType.MOUNT_TYPE_VOLUME, "shop_certs-5c99e9c5", true, binds.get(2).tag()),
            tuple(MountType.MOUNT_TYPE_VOLUME, "shop_data-8d777f38", false, binds.get(3).tag()));
    assertThat(converted.container("renew").getMounts(0).getSource())
        .isEqualTo(mounts.get(2).getSource());
    assertThat(converted.spec("web").getShippedFromMap())
        .hasSize(4)
        .containsEntry("/site", directory + "/site");
    assertThat(converted.warnings())
        .satisfiesExactly(
            line -> assertThat(line).contains("shipped to the nodes: ./nginx.conf, ./site"),
            line ->
                assertThat(line)
                    .contains("kept in volumes", "./certs (shop_certs-", "./data (shop_data-"),
            line -> assertThat(line).contains("placed on one node: shop_certs-"));
  }

  @Test
  void anEmptyDirectoryIsASeed() throws IOException {
    Files.createDirectory(directory.resolve("uploads"));
    var converted = convert("services: {web: {image: a, volumes: ['./uploads:/uploads']}}");
    assertThat(converted.container("web").getMounts(0).getVolumeOptions().getSeedImage())
        .isEqualTo(converted.conversion().binds().getFirst().tag());
  }

  @Test
  void aSocketIsNotShipped() throws IOException {
    try (var socket = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
      socket.bind(UnixDomainSocketAddress.of(directory.resolve("s")));
      assertThat(service("volumes: ['./s:/s']").errors())
          .singleElement()
          .asString()
          .contains("./s is a socket");
    }
  }

  @Test
  void anAbsoluteBindOfTheProjectsFilesStaysOneOfTheNode() throws IOException {
    var converted = service("volumes: ['" + directory + "/site:/site']");
    assertThat(converted.container("a").getMounts(0).getType())
        .isEqualTo(MountType.MOUNT_TYPE_BIND);
    assertThat(converted.container("a").getMounts(0).hasBindOptions()).isFalse();
    assertThat(converted.warnings()).singleElement().asString().contains("begin it with ./");

    var bound =
        "services: {a: {image: a, volumes: ['data:/a']}}\n"
            + "volumes: {data: {driver_opts: {o: bind, device: ./data}}}";
    assertThat(convert(bound).warnings())
        .singleElement()
        .asString()
        .contains("device: is a path of the node");
  }

  @Test
  void volumesFromSharesNamedVolumes() throws IOException {
    var yaml =
        """
        x-pin: &pin {placement: {constraints: [node.hostname == one]}}
        services:
          a: {image: a, volumes: ["%s"], deploy: *pin}
          b: {image: a, volumes_from: ["a:ro"], deploy: *pin}
        volumes: {data: null}
        """;
    var converted = convert(yaml.formatted("data:/data"));
    assertThat(converted.container("b").getMountsList())
        .containsExactly(
            converted.container("a").getMounts(0).toBuilder().setReadOnly(true).build());
    assertThat(converted.warnings())
        .containsExactly("services that share a volume are placed on one node: shop_data");
    assertThat(convert(yaml.formatted("/data")).errors())
        .singleElement()
        .asString()
        .contains("b.volumes_from[0]: only the named");
  }

  @Test
  void aBackupsCommandIsSplitAndAnEmptySettingCounts() throws IOException {
    var converted =
        convert(
            """
            services:
              a: {image: a, volumes: ["a:/d"], x-skein: {backup: {}}}
              b: {image: a, volumes: ["b:/d"], x-skein: {backup: {command: "sh -c 'a > b'"}}}
            volumes: {a: {}, b: {}}
            """);
    assertThat(converted.spec("a").hasVolumeBackup()).isTrue();
    assertThat(converted.spec("b").getVolumeBackup().getCommandList())
        .containsExactly("sh", "-c", "a > b");
  }

  @Test
  void aStandbyIsASwitchOrAMapping() throws IOException {
    var converted =
        convert(
            """
            services:
              a: {image: a, volumes: ["a:/d"], x-skein: {standby: {every: 30s, failover: true}}}
              b: {image: a, volumes: ["b:/d"], x-skein: {standby: true}}
              c: {image: a, volumes: ["c:/d"], x-skein: {standby: false}}
            volumes: {a: {}, b: {}, c: {}}
            """);
    assertThat(converted.spec("a").getStandby().getEvery().getSeconds()).isEqualTo(30);
    assertThat(converted.spec("a").getStandby().getFailover()).isTrue();
    assertThat(converted.spec("b").hasStandby()).isTrue();
    assertThat(converted.spec("c").hasStandby()).isFalse();
  }
}
