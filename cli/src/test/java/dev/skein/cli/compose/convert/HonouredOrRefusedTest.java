package dev.skein.cli.compose.convert;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.compose.model.Diagnostics;
import dev.skein.cli.compose.read.ComposeFiles;
import dev.skein.cli.compose.read.ComposeOptions;
import dev.skein.cli.compose.read.ProjectPrinter;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// No key that changes behaviour or safety is dropped with a warning.
class HonouredOrRefusedTest {
  @TempDir Path directory;

  /// The errors of both the reader and the converter.
  private List<String> errors(String yaml) throws IOException {
    Files.writeString(directory.resolve("compose.yaml"), yaml);
    var problems = new Diagnostics();
    var project = ComposeFiles.load(ComposeOptions.in(directory, Map.of()), problems);
    var _ = ConvertedStack.of(Objects.requireNonNull(project), problems);
    return problems.errors();
  }

  /// A file for Swarm, in which the reader tolerates most, whose service `a` has further keys.
  private static String service(String keys) {
    return """
    version: "3.8"
    services: {a: {image: a, %s}, host: {image: a, network_mode: host}}
    configs: {c: {content: text}}
    """
        .formatted(keys);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          pre_stop: [{command: flush}]                    | pre_stop                 | stop_signal
          gpus: all                                       | gpus                     | under devices
          deploy: {resources: {reservations: {devices: [{capabilities: [gpu]}]}}} | deploy.resources.reservations.devices | under devices
          runtime: nvidia                                 | runtime                  | under devices
          device_cgroup_rules: ["c 1:3 mr"]               | device_cgroup_rules      | under devices
          userns_mode: auto                               | userns_mode              | set user
          ipc: host                                       | ipc                      | shm_size
          uts: host                                       | uts                      | Node.Hostname
          cgroup: host                                    | cgroup                   | /sys/fs/cgroup
          isolation: hyperv                               | isolation                | leave it out
          domainname: example.test                        | domainname               | in hostname
          external_links: [plain, "db:mysql"]             | external_links           | alias
          networks: {default: {interface_name: eth9}}     | networks.default.interface_name | leave it out
          networks: {default: {gw_priority: 1}}           | networks.default.gw_priority | first
          networks: {default: {link_local_ips: [169.254.0.9]}} | networks.default.link_local_ips | by its name
          mac_address: "02:00:00:00:00:01"                | mac_address              | macvlan
          network_mode: host, networks: [default]         | network_mode             | keep one
          network_mode: host, ports: ["8080:80"]          | ports[0]                 | remove
          network_mode: host, ports: ["127.0.0.1:80:80"]  | ports[0]                 | remove
          network_mode: none, ports: ["80:80"]            | ports[0]                 | remove
          network_mode: "service:host", dns: [192.0.2.1]  | dns                      | under that service
          links: ["host:db"]                              | links[0]                 | network
          entrypoint: []                                  | entrypoint               | add a command
          healthcheck: {test: [curl, localhost]}          | healthcheck.test         | CMD
          extra_hosts: [db]                               | extra_hosts[0]           | write
          volumes: ["/a:/a:readonly"]                     | volumes[0]               | write ro
          volumes: ["/a:/a", "/b:/a"]                     | volumes                  | keep one
          volumes: ["/a:/a"], tmpfs: [/a]                 | tmpfs[0]                 | keep one
          tmpfs: ["/a:suid"]                              | tmpfs[0]                 | use size
          tmpfs: ["/a:uid=app"]                           | tmpfs[0]                 | number
          configs: [{source: c, mdoe: 0400}]              | configs[0].mdoe          | "mode"
          environment: {A: !secret }                      | environment.A            | quotes
          build: {dockerfile_inline: FROM a, no_cache_filter: [a]} | build.no_cache_filter | no_cache: true
          build: {dockerfile_inline: FROM a, traget: a}   | build.traget             | "target"
          configs: [{source: c, mode: 400}]               | configs[0].mode          | write 0400
          configs: [{source: c, mode: 440}]               | configs[0].mode          | write 0440
          configs: [{source: c, mode: 500}]               | configs[0].mode          | write 0500
          configs: [{source: c, mode: 644}]               | configs[0].mode          | write 0644
          configs: [{source: c, mode: 755}]               | configs[0].mode          | write 0755
          volumes: [{type: tmpfs, target: /a, tmpfs: {mode: 1777}}] | volumes[0].tmpfs.mode | write 01777
          x-skien: {canary: 1}                            | x-skien                  | "x-skein"
          x-sken: {canary: 1}                             | x-sken                   | "x-skein"
          x-skine: {canary: 1}                            | x-skine                  | "x-skein"
          x-Skein: {canary: 1}                            | x-Skein                  | "x-skein"
          X-SKEIN: {canary: 1}                            | X-SKEIN                  | "x-skein"
          x_skein: {canary: 1}                            | x_skein                  | "x-skein"
          xskein: {canary: 1}                             | xskein                   | "x-skein"
          x-skein.canary: 1                               | x-skein.canary           | "x-skein"
          deploy: {x-skein: {canary: 1}}                  | deploy.x-skein           | directly under a service
          deploy: {x-skien: {canary: 1}}                  | deploy.x-skien           | directly under a service
          """)
  void aKeyThatCannotBeHonouredIsRefusedByName(String keys, String key, String advice)
      throws IOException {
    assertThat(errors(service(keys)))
        .singleElement()
        .asString()
        .startsWith("compose.yaml:2: services.a." + key + ": ")
        .contains(advice);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          x-skein: {canary: 1}                                    | x-skein.canary
          x-skien: {backup: {schedule: daily}}                    | x-skien
          volumes: {data: {x-skein: {backup: {}}}}                | volumes.data.x-skein
          networks: {default: {enable_ipv4: false}}               | networks.default.enable_ipv4
          networks: {default: {external: true, internal: true}}   | networks.default
          name: "..."                                             | name
          """)
  void soIsOneOutsideTheServices(String line, String key) throws IOException {
    assertThat(errors("services: {a: {image: a}}\n" + line))
        .singleElement()
        .asString()
        .startsWith("compose.yaml:2: " + key + ": ");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "cpu_shares: 512, expose: [80], memswap_limit: 1g",
        "userns_mode: host",
        "external_links: [db]",
        "network_mode: host, container_name: plex, ports: ['80:80', 81]",
        "tmpfs: ['/a:noatime,nr_inodes=1k']",
        "volumes: ['/a:/a', '/a:/a']",
        "x-skip: 1, x-spin: 1, x-main: 1, x-skein-notes: 1, x-casaos: {x-skien: 1}",
        "environment: {x-skein: a}",
        "configs: [{source: c, mode: 256}]",
        "configs: [{source: c, mode: 420}]",
        "configs: [{source: c, mode: 511}]",
        "configs: [{source: c, mode: '400'}]",
        "volumes: [{type: tmpfs, target: /a, tmpfs: {mode: 1023}}]"
      })
  void whatIsHarmlessStillDeploys(String keys) throws IOException {
    assertThat(errors(service(keys))).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"x-skein", "x-skein-defaults"})
  void theTopLevelMayHoldAnAnchorAndItsPrintedFormIsValid(String holder) throws IOException {
    var yaml = holder + ": &d {canary: 1}\nservices: {a: {image: a, x-skein: *d}}";
    var converted = Converted.of(directory, yaml);
    assertThat(converted.spec("a").getUpdateConfig().getCanary()).isEqualTo(1);
    assertThat(converted.warnings()).isEmpty();
    assertThat(errors(ProjectPrinter.yaml(Converted.read(directory, yaml), true))).isEmpty();
  }

  @Test
  void aTmpfsKeepsItsOwnerAndItsMode() throws IOException {
    var converted = Converted.of(directory, service("tmpfs: '/run:mode=700,uid=5,gid=6'"));
    var options = converted.container("a").getMounts(0).getTmpfsOptions();
    assertThat(options.getMode()).isEqualTo(0700);
    assertThat(options.getOptionsList())
        .map(option -> String.join("=", option.getElementsList()))
        .containsExactly("uid=5", "gid=6");
    assertThat(converted.warnings()).isEmpty();
  }

  @Test
  void theDefaultOfRestartDoesNotDependOnOtherServices() throws IOException {
    var file = "services:\n  once: {image: a}\n";
    assertThat(
            Converted.of(directory, file + "  b: {image: a, deploy: {mode: global}}").spec("once"))
        .isEqualTo(Converted.of(directory, file).spec("once"));
  }
}
