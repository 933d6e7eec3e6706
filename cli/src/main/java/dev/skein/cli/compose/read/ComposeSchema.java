package dev.skein.cli.compose.read;

import dev.skein.cli.compose.read.SchemaType.Field;
import dev.skein.cli.compose.read.SchemaType.Kind;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;

/// The keys of the Compose Specification, with the types of their long forms.
final class ComposeSchema {
  /// `name = TYPE` gives a type a name, and `name: FIELD...` declares a record. A field is
  /// `key[!][+][:TYPE][=DEFAULT]`: `!` means required, `+` prints a zero value, and the type is
  /// `text` unless given. A type is a [Kind], an earlier name, `a|b`, `[TYPE]` or `{TYPE}`.
  private static final String TABLE =
      """
      set = [text]
      texts = [text]
      paths = [path]
      command = [text]
      test = [text]
      hosts = [text]
      options = {value}
      pairs = {value}
      variables = {value}
      ssh = {path}
      contexts = {context}
      ulimit: soft!+:integer hard!+:integer
      grant: source! target uid gid mode+:mode
      secrets = [grant]
      build: context:context=. dockerfile dockerfile_inline entitlements:[text] args:variables
        provenance:value sbom:value ssh:ssh labels:pairs cache_from:[text] cache_to:[text]
        no_cache:boolean no_cache_filter:texts additional_contexts:contexts pull:boolean
        extra_hosts:hosts isolation network target secrets:secrets shm_size:bytes tags:set
        ulimits:{ulimit} platforms:[text] privileged:boolean
      rate: path rate:bytes
      weight: path weight:count
      blkio: weight:count weight_device:[weight] device_read_bps:[rate] device_read_iops:[rate]
        device_write_bps:[rate] device_write_iops:[rate]
      credentials: config file registry
      dependency: condition:service_started|service_healthy|service_completed_successfully\
      =service_started restart:boolean required+:boolean=true
      dependencies = {dependency}
      update: parallelism+:count delay:duration failure_action monitor:duration
        max_failure_ratio:number order:start-first|stop-first
      request: capabilities:[text] driver count:some device_ids:[text] options:pairs
      gpus = [request]
      discrete: kind+ value+:count
      generic: discrete_resource_spec+:discrete
      limits: cpus:number memory:bytes pids:integer
      reservations: cpus:number memory:bytes devices:[request] generic_resources:[generic]
      resources: limits+:limits reservations+:reservations
      restart: condition delay+:duration max_attempts+:count window+:duration
      preference: spread
      placement: constraints:[text] preferences:[preference] max_replicas_per_node:count
      deploy: mode replicas+:count labels:pairs update_config+:update rollback_config+:update
        resources:resources restart_policy+:restart placement:placement endpoint_mode
      hook: command!+:command user privileged:boolean working_dir environment:variables
      starter: per_replica:boolean
      watch: path!:path action!:rebuild|sync|restart|sync+restart|sync+exec target exec:hook
        include:texts ignore:texts initial_sync:boolean
      develop: watch:[watch]
      device: source! target permissions
      env_file: path!:path required+:boolean=true format:raw|dotenv
      env_files = [env_file]
      extends: service! file:path
      healthcheck: test:test timeout+:duration interval+:duration retries+:count
        start_period+:duration start_interval+:duration disable:boolean
      logging: driver options:options
      use: endpoint_var model_var
      uses = {use}
      attachment: aliases:set driver_opts:options gw_priority:integer interface_name ipv4_address
        ipv6_address link_local_ips:set mac_address priority:integer
        use_service_name_alias+:boolean
      attachments = {attachment}
      port: name mode=ingress host_ip target!:count published protocol=tcp app_protocol
      provider: type! options:{texts}
      bind: selinux:z|Z propagation create_host_path+:boolean
        recursive:enabled|disabled|writable|readonly
      copy: labels:pairs nocopy:boolean subpath
      tmpfs: size:bytes mode:mode
      image: subpath
      mount: type!:bind|volume|tmpfs|cluster|npipe|image source target! read_only:boolean
        consistency bind+:bind volume+:copy tmpfs+:tmpfs image+:image
      schedule: cron! timezone concurrency:forbid|queue missed_fires:one|skip
      triggers: manual+:boolean schedule+:[schedule]
      service: profiles:set annotations:pairs attach+:boolean build+:build develop+:develop
        blkio_config+:blkio cap_add:set cap_drop:set cgroup_parent cgroup:host|private
        cpu_count:count cpu_percent:number cpu_period:count cpu_quota:integer cpu_rt_period:any
        cpu_rt_runtime:any cpus:number cpuset cpu_shares:count command+:command configs:[grant]
        container_name credential_spec+:credentials depends_on:dependencies deploy+:deploy
        device_cgroup_rules:[text] devices:[device] dns:texts dns_opt:set dns_search:texts
        domainname entrypoint+:command provider:provider environment:variables env_file:env_files
        expose:set extends:extends external_links:[text] extra_hosts:hosts group_add:[text]
        gpus:gpus hostname healthcheck+:healthcheck image init+:boolean ipc isolation labels:pairs
        label_file:paths links:set logging+:logging mem_limit:bytes mem_reservation:bytes
        memswap_limit:bytes mem_swappiness:bytes mac_address models:uses network_mode
        networks:attachments oom_kill_disable:boolean oom_score_adj:integer pid pids_limit:integer
        platform ports:[port] privileged:boolean pull_policy pull_refresh_after read_only:boolean
        restart runtime scale+:count secrets:secrets security_opt:set shm_size:bytes
        stdin_open:boolean stop_grace_period+:duration stop_signal storage_opt:options
        sysctls:pairs tmpfs:texts tty:boolean ulimits:{ulimit} umask use_api_socket:boolean user
        userns_mode uts volumes:[mount] volumes_from:[text] working_dir pre_start:[starter]
        post_start:[hook] pre_stop:[hook]
      job: triggers:triggers
      external: name
      pool: subnet gateway ip_range aux_addresses:options
      ipam: driver config:[pool] options:options
      network: name driver driver_opts:options ipam:ipam external:external internal:boolean
        attachable:boolean labels:pairs enable_ipv4+:boolean enable_ipv6+:boolean
      volume: name driver driver_opts:options external:external labels:pairs
      secret: name file:path environment external:external labels:pairs driver driver_opts:options
        template_driver
      config: name file:path environment content+ external:external labels:pairs template_driver
      model: name model! context_size:count runtime_flags:[text]
      include: path!:paths env_file:paths project_directory:path
      file: version name include:[include] services+:{service} jobs:{job}
        networks:{network} volumes:{volume} secrets:{secret} configs:{config} models:{model}
      """;

  /// The keys of a service that neither a job nor a step of `pre_start` has.
  private static final Set<String> SERVICE_ONLY =
      Set.of(
          """
          attach container_name deploy develop external_links links post_start pre_start pre_stop \
          provider restart scale\
          """
              .split(" "));

  /// The keys of services and jobs that a step of `pre_start` lacks.
  private static final Set<String> WORKLOAD_ONLY =
      Set.of(
          "build depends_on expose extends healthcheck ports profiles stdin_open tty".split(" "));

  /// The type of a whole file.
  static final SchemaType FILE = parse();

  static final SchemaType SERVICE = FILE.child("services").item();

  /// A step of `pre_start`.
  static final SchemaType STEP = SERVICE.child("pre_start").item();

  private ComposeSchema() {}

  private static SchemaType parse() {
    var named = new HashMap<String, SchemaType>();
    for (var line : TABLE.replace("\n  ", " ").split("\n", 0)) {
      var words = List.of(line.split(" "));
      var name = words.getFirst().replace(":", "");
      if (words.get(1).equals("=")) {
        var type = type(words.get(2), named);
        named.put(name, new SchemaType(name, type.kind(), type.element(), Map.of()));
        continue;
      }
      var fields = new LinkedHashMap<String, Field>();
      for (var word : words.subList(1, words.size())) {
        var withDefault = word.split("=", 2);
        var withType = withDefault[0].split(":", 2);
        var key = withType[0];
        fields.put(
            key.replace("!", "").replace("+", ""),
            new Field(
                type(withType.length == 1 ? "text" : withType[1], named),
                key.contains("!"),
                key.contains("+"),
                withDefault.length == 1 ? "" : withDefault[1]));
      }
      named.put(name, new SchemaType(name, Kind.RECORD, null, fields));
    }
    var job = type("job", named).fields();
    var step = type("starter", named).fields();
    type("service", named)
        .fields()
        .forEach((key, field) -> {
          if (!SERVICE_ONLY.contains(key)) {
            job.put(key, field);
            if (!WORKLOAD_ONLY.contains(key)) {
              // In a step, false and 0 replace what it would inherit.
              step.put(key, new Field(field.type(), false, true, ""));
            }
          }
        });
    return type("file", named);
  }

  private static SchemaType type(String text, Map<String, SchemaType> named) {
    if (text.startsWith("[") || text.startsWith("{")) {
      var element = type(text.substring(1, text.length() - 1), named);
      return new SchemaType(text, text.startsWith("[") ? Kind.LIST : Kind.MAP, element, Map.of());
    }
    var known = named.get(text);
    if (known != null) {
      return known;
    }
    var kind = text.contains("|") ? Kind.CHOICE : Kind.valueOf(text.toUpperCase(Locale.ROOT));
    return new SchemaType(text, kind, null, Map.of());
  }
}
