package dev.skein.cli.compose.convert;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.compose.model.ComposeProject;
import dev.skein.cli.compose.model.ComposeValue;
import dev.skein.cli.compose.read.SchemaKeys;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Every key of the specification has the treatment that docs/reference/compose-keys.md gives it.
class ComposeKeysTest {
  private static final String SERVICE = "services.*.";

  /// The keys that the reader resolves; its tests show their effects.
  private static final Pattern RESOLVED =
      Pattern.compile(
          "(name|version|include|services\\.\\*\\.(extends|env_file|label_file|profiles))(\\..*)?|.*\\.external\\.name");

  /// Has each key, with a value that is not its default. Below an unmapped key, all are unmapped.
  private static final String EVERY_KEY =
      """
      services:
        a:
          image: a
          build:
            context: ./context
            dockerfile: Other
            args: {A: b}
            ssh: [default]
            labels: {a: b}
            no_cache: true
            additional_contexts: {more: ./context}
            pull: true
            extra_hosts: ["h:192.0.2.1"]
            network: host
            target: last
            secrets: [{source: variable, target: id, uid: "1", gid: "1", mode: 0400}]
            shm_size: 1m
            tags: [a2]
            ulimits: {nofile: {soft: 1, hard: 2}}
            platforms: [linux/arm64]
            cache_from: [a]
            cache_to: [a]
            entitlements: [network.host]
            isolation: process
            no_cache_filter: [first]
            privileged: true
            provenance: true
            sbom: true
          command: [a]
          entrypoint: [b]
          working_dir: /c
          user: d
          group_add: [e]
          labels: {a: b}
          environment: {A: b}
          init: true
          tty: true
          stdin_open: true
          read_only: true
          privileged: true
          pid: host
          stop_signal: SIGINT
          stop_grace_period: 1s
          healthcheck: {test: a, interval: 1s, timeout: 2s, retries: 4, start_period: 3s, start_interval: 4s}
          logging: {driver: local, options: {max-file: "2"}}
          cap_add: [NET_ADMIN]
          cap_drop: [CHOWN]
          sysctls: {net.core.somaxconn: 1}
          ulimits: {nofile: {soft: 1, hard: 2}}
          oom_score_adj: -5
          umask: 027
          shm_size: 1g
          devices: [{source: /dev/a, target: /dev/b, permissions: r}]
          dns: [192.0.2.1]
          dns_opt: [rotate]
          dns_search: [example.test]
          extra_hosts: ["h:192.0.2.1"]
          security_opt: [no-new-privileges]
          use_api_socket: true
          hostname: h
          container_name: c
          links: ["b:other"]
          depends_on: {c: {condition: service_healthy, restart: true, required: false}}
          pre_start:
            - {entrypoint: a, image: i, user: u, privileged: true, working_dir: /w, environment: {B: c}, per_replica: true}
          mac_address: "02:00:00:00:00:01"
          networks:
            own:
              aliases: [x]
              use_service_name_alias: false
              driver_opts: {a: b}
              ipv4_address: 10.9.0.9
              ipv6_address: "fd00::9"
              link_local_ips: [169.254.0.9]
              interface_name: eth9
              priority: 1
              gw_priority: 1
            theirs: {mac_address: "02:00:00:00:00:02"}
            lan:
          ports:
            - {name: p, mode: host, host_ip: 127.0.0.1, target: 1, published: 2, protocol: udp, app_protocol: dns}
          tmpfs: [/run]
          volumes:
            - {type: volume, source: own, target: /a, read_only: true, consistency: cached,
               volume: {labels: {c: d}, nocopy: true, subpath: s}}
            - {type: volume, source: theirs, target: /b}
            - {type: bind, source: /c, target: /c,
               bind: {selinux: z, propagation: rslave, create_host_path: false, recursive: disabled}}
            - {type: tmpfs, target: /d, tmpfs: {size: 1m, mode: 0700}}
            - {type: image, source: i, target: /e, image: {subpath: s}}
          secrets: [{source: file, target: t, uid: "1", gid: "2", mode: 0400}, variable, theirs, plugin]
          configs: [{source: file, target: /t, uid: "1", gid: "2", mode: 0400}, variable, theirs, text]
          deploy:
            replicas: 2
            labels: {a: b}
            endpoint_mode: dnsrr
            update_config: &update
              {parallelism: 2, delay: 1s, failure_action: continue, monitor: 1s, max_failure_ratio: 0.5, order: start-first}
            rollback_config: *update
            restart_policy: {condition: none, delay: 1s, max_attempts: 1, window: 1s}
            placement:
              {constraints: [node.role==worker], preferences: [{spread: node.labels.a}], max_replicas_per_node: 1}
            resources:
              limits: {cpus: 1, memory: 1g, pids: 9}
              reservations:
                cpus: 1
                memory: 1g
                generic_resources: [{discrete_resource_spec: {kind: gpu, value: 1}}]
                devices: [{capabilities: [gpu]}]
        b:
          build: {dockerfile_inline: FROM scratch}
          pull_policy: build
          platform: linux/arm64
          healthcheck: {disable: true}
          restart: "no"
          scale: 3
          cpus: 2
          mem_limit: 2g
          mem_reservation: 1g
          pids_limit: 5
          volumes: [own:/a]
        c:
          image: c
          network_mode: host
          cpu_quota: 50000
          cpu_period: 200000
          volumes_from: [b]
          deploy: {mode: global}
        unmapped:
          image: u
          annotations: {a: b}
          attach: false
          blkio_config: {weight: 100}
          cgroup: host
          cgroup_parent: a
          cpu_count: 1
          cpu_percent: 1
          cpu_rt_period: 1
          cpu_rt_runtime: 1
          cpu_shares: 1
          cpuset: "1"
          credential_spec: {file: a}
          develop: {watch: [{path: ., action: rebuild}]}
          device_cgroup_rules: ["c 1:3 mr"]
          domainname: a
          expose: [1]
          external_links: [a]
          gpus: all
          ipc: host
          isolation: process
          mem_swappiness: 1
          memswap_limit: 1g
          models: [m]
          oom_kill_disable: true
          post_start: [{command: a}]
          pre_stop: [{command: a}]
          provider: {type: a}
          pull_refresh_after: 1h
          runtime: runsc
          storage_opt: {size: 1g}
          userns_mode: auto
          uts: host
      jobs:
        j:
          image: j
          triggers:
            manual: false
            schedule: [{cron: "@daily", timezone: Asia/Tokyo, concurrency: queue, missed_fires: skip}]
      networks:
        own:
          name: n
          driver: bridge
          driver_opts: {encrypted: ""}
          internal: true
          attachable: true
          labels: {a: b}
          enable_ipv4: false
          enable_ipv6: true
          ipam:
            driver: default
            options: {a: b}
            config: [{subnet: 10.9.0.0/16, gateway: 10.9.0.2, ip_range: 10.9.1.0/24, aux_addresses: {a: 10.9.0.3}}]
        theirs: {external: true}
        lan: {name: z, driver: macvlan, driver_opts: {parent: eth0}}
      volumes:
        own: {name: v, driver: local, driver_opts: {type: tmpfs, device: tmpfs}, labels: {a: b}}
        theirs: {external: true}
      secrets:
        file: {name: s, file: ./context/Other, labels: {a: b}, template_driver: golang}
        variable: {environment: TOKEN}
        theirs: {external: true}
        plugin: {driver: vault, driver_opts: {a: b}}
      configs:
        file: {name: c, file: ./context/Other, labels: {a: b}, template_driver: golang}
        variable: {environment: TOKEN}
        theirs: {external: true}
        text: {content: hello}
      models:
        m: {model: a}
      """;

  @TempDir Path directory;

  /// The treatments by their keys, which may have a value: `runtime: nvidia`.
  private static Map<String, String> documented() throws IOException {
    var treatments = new TreeMap<String, String>();
    var prefix = "";
    for (var line : Files.readAllLines(Path.of("../docs/reference/compose-keys.md"))) {
      if (line.startsWith("## ")) {
        prefix = line.equals("## Keys of a service") ? SERVICE : "";
      }
      var cells = line.split(" ?\\| ?", -1);
      if (cells.length > 3 && cells[2].matches("mapped|warning|refused")) {
        for (var key : cells[1].replace("`", "").split(", ", -1)) {
          assertThat(treatments.put(prefix + key, cells[2])).as(key).isNull();
        }
      }
    }
    return treatments;
  }

  @Test
  void everyKeyHasAnEffectAWarningOrARefusal() throws IOException {
    Files.writeString(
        Files.createDirectory(directory.resolve("context")).resolve("Other"), "FROM a");
    var project = Converted.read(directory, EVERY_KEY);
    var whole = Converted.of(project);
    var documented = documented();
    var expected = new TreeMap<String, String>();
    var found = new TreeMap<String, String>();
    for (var key : SchemaKeys.all()) {
      // SpecificationKeysTest compares these with the keys of a service.
      if (key.matches("jobs\\.\\*\\.(?!triggers).*|.*\\.pre_start\\.\\*\\.(?!per_replica).*")) {
        continue;
      }
      var row = key;
      // The keys of the top level and of a service need a row of their own.
      while (!documented.containsKey(row) && !row.matches("(services\\.\\*\\.)?\\w+")) {
        row = row.replaceFirst("(\\.\\*)?\\.\\w+$", "");
      }
      expected.put(key, documented.getOrDefault(row, "undocumented"));
      found.put(key, treatment(key, project, whole));
    }
    found.entrySet().removeIf(entry -> expected.remove(entry.getKey(), entry.getValue()));
    assertThat(found).isEqualTo(expected);
    assertThat(documented.keySet().stream().map(key -> key.split(":", -1)[0]))
        .isSubsetOf(SchemaKeys.all());
  }

  private static String treatment(String key, ComposeProject project, Converted whole) {
    if (names(whole.errors(), key)) {
      return "refused";
    }
    if (names(whole.warnings(), key)) {
      return "warning";
    }
    if (RESOLVED.matcher(key).matches()) {
      return "mapped";
    }
    // A project has its jobs among the services, and a step's settings under a key of their own.
    var path =
        key.replaceFirst("^jobs", "services")
            .replace(".per_replica", "." + ComposeProject.INHERITED + ".per_replica");
    var root = (ComposeValue.Mapping) without(project.root(), List.of(path.split("\\.", -1)));
    var lesser =
        Converted.of(
            new ComposeProject(
                project.name(),
                project.directory(),
                root,
                project.variables(),
                project.inactive(),
                false,
                project.stackFile()));
    return lesser.conversion().equals(whole.conversion()) ? "dropped" : "mapped";
  }

  /// Whether a problem is about the key, or about one above it.
  private static boolean names(List<String> problems, String key) {
    return problems.stream()
        .map(problem -> problem.split(": ", 3)[1].replaceAll("\\[[0-9]+]", ".*"))
        .map(path -> path.replaceAll("(^(services|networks|secrets)|\\.networks)\\.\\w+", "$1.*"))
        .anyMatch(path -> (key + ".").startsWith(path + "."));
  }

  private static ComposeValue without(ComposeValue value, List<String> path) {
    var rest = path.subList(1, path.size());
    if (value instanceof ComposeValue.Sequence list) {
      return new ComposeValue.Sequence(
          list.place(), list.items().stream().map(item -> without(item, rest)).toList());
    }
    if (!(value instanceof ComposeValue.Mapping mapping)) {
      return value;
    }
    var entries = new LinkedHashMap<>(mapping.entries());
    if (rest.isEmpty()) {
      entries.remove(path.getFirst());
    } else {
      entries.replaceAll((key, child) ->
          path.getFirst().equals("*") || path.getFirst().equals(key)
              ? without(child, rest)
              : child);
    }
    return new ComposeValue.Mapping(mapping.place(), entries);
  }

  @Test
  void theValuesThatHaveARowOfTheirOwnHaveThatTreatment() throws IOException {
    var rows = documented();
    rows.keySet().removeIf(key -> !key.contains(": "));
    assertThat(rows).isNotEmpty();
    for (var row : rows.entrySet()) {
      var parts = row.getKey().split(": ", 2);
      var value = "'" + parts[1].replace("NAME", "b") + "'";
      var own =
          switch (parts[0]) {
            case "networks.*.driver" ->
                "}, b: {image: b}}\nnetworks: {default: {driver: " + value + "}}";
            case "services.*.volumes.*.type" ->
                ", volumes: [{source: a, target: /a, type: " + value + "}]}}";
            default ->
                ", " + parts[0].substring(SERVICE.length()) + ": " + value + "}, b: {image: b}}";
          };
      var converted = Converted.of(directory, "services: {a: {image: a" + own);
      var problems = row.getValue().equals("refused") ? converted.errors() : converted.warnings();
      assertThat(problems).as(row.getKey()).hasSize(1);
      assertThat(names(problems, parts[0])).as(problems.toString()).isTrue();
    }
  }

  @Test
  void theExampleOfThePageIsValid() throws IOException {
    var page = Files.readString(Path.of("../docs/reference/compose-keys.md"));
    var converted =
        Converted.of(
            directory, page.substring(page.indexOf("## x-skein")).split("```(yaml)?", -1)[1]);
    assertThat(converted.spec("web").getAutoscale().getTargetCpu()).isEqualTo(70);
    assertThat(converted.spec("backup").getMode().hasReplicatedJob()).isTrue();
    assertThat(converted.warnings()).isEmpty();
  }
}
