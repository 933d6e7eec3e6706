package dev.skein.cli.compose.export;

import static dev.skein.cli.compose.convert.ConvertedStack.IMAGE_LABEL;
import static dev.skein.cli.compose.convert.ConvertedStack.STACK_LABEL;

import com.google.protobuf.ByteString;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.compose.model.UnreadFields;
import dev.skein.cli.compose.model.YamlMapping;
import dev.skein.common.net.Cidr;
import dev.skein.model.network.Lans;
import dev.skein.model.service.Defaults;
import dev.skein.model.stack.ComposeOnlyFields;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;

/// Collects the networks, volumes, secrets and configs that services use, for the top of the file.
final class TopLevelResources {

  private static final long USUAL_MODE = 0444;

  /// Swarm adds this option to each network.
  private static final String VXLAN_ID = "com.docker.network.driver.overlay.vxlanid_list";

  private final String stack;
  private final EngineClient client;
  private final List<String> warnings;
  private final Map<String, UnreadFields> fetched = new HashMap<>();
  private final Map<String, YamlMapping> generatedSecrets = new HashMap<>();
  private final Section networks = new Section("networks");
  private final Section volumes = new Section("volumes");
  private final Section secrets = new Section("secrets");
  private final Section configs = new Section("configs");

  TopLevelResources(String stack, EngineClient client, List<String> warnings) {
    this.stack = stack;
    this.client = client;
    this.warnings = warnings;
  }

  private record Declared(String name, YamlMapping definition) {}

  private final class Section {
    private final String title;
    private final Map<String, Declared> byKey = new TreeMap<>();

    Section(String title) {
      this.title = title;
    }

    /// Returns the key for services to use.
    String declare(String name, YamlMapping definition) {
      var declared = new Declared(name, definition);
      // The name of a volume may be a template.
      var wanted = shortName(name).replaceAll("\\{\\{.*?}}|[^\\w.-]", "n");
      // Services would join a foreign network of this name by themselves.
      var key =
          wanted.equals("default") && !name.equals(stack + "_default") ? wanted + "-1" : wanted;
      for (var i = 2; !byKey.computeIfAbsent(key, _ -> declared).equals(declared); i++) {
        key = wanted + "-" + i;
      }
      return key;
    }

    List<String> names() {
      return byKey.values().stream().map(Declared::name).toList();
    }

    void addTo(YamlMapping file) {
      var section = new YamlMapping();
      byKey.forEach((key, declared) -> {
        var definition = declared.definition;
        var usual = definition.json().has("external") ? key : stack + "_" + key;
        definition.put("name", declared.name.equals(usual) ? "" : declared.name);
        if (this != networks || !key.equals("default") || !definition.isEmpty()) {
          section.set(key, definition);
        }
      });
      file.put(title, section);
    }
  }

  void warn(String warning) {
    warnings.add(warning);
  }

  /// A name without the stack's prefix.
  String shortName(String name) {
    return name.startsWith(stack + "_") ? name.substring(stack.length() + 1) : name;
  }

  /// The labels of an object, without those that a deployment adds.
  Map<String, String> labels(UnreadFields object) {
    var labels = object.pairs("Labels");
    labels.keySet().removeAll(List.of(STACK_LABEL, IMAGE_LABEL, ComposeOnlyFields.LABEL));
    return labels;
  }

  private boolean isOwn(UnreadFields object) {
    return object.at("Labels").peek(STACK_LABEL).equals(stack);
  }

  private static YamlMapping external() {
    return new YamlMapping().put("external", true);
  }

  /// An object of the API by its id or name.
  UnreadFields fetch(String path, String id) throws IOException {
    return fetch(RequestTarget.of(path, id).toString());
  }

  private UnreadFields fetch(String target) throws IOException {
    var object = fetched.get(target);
    if (object == null) {
      object = new UnreadFields(client.object(target));
      fetched.put(target, object);
    }
    return object.copy();
  }

  String network(UnreadFields network) throws IOException {
    var name = network.text("Name");
    if (!isOwn(network)) {
      return networks.declare(name, external());
    }
    var options = network.pairs("Options");
    options.remove(VXLAN_ID);
    var ipam = network.at("IPAM").without("Driver", "default");
    var subnets = new ArrayList<YamlMapping>();
    for (var subnet : ipam.each("Config")) {
      if (options.containsKey(Lans.PARENT_OPTION) || !isAllocated(subnet)) {
        subnets.add(
            new YamlMapping()
                .put("subnet", subnet.take("Subnet"))
                .put("ip_range", subnet.take("IPRange"))
                .put("gateway", subnet.take("Gateway"))
                .put("aux_addresses", subnet.take("AuxiliaryAddresses")));
      }
    }
    var definition =
        new YamlMapping()
            .put("driver", network.without("Driver", "overlay").take("Driver"))
            .put("driver_opts", options)
            .put("internal", network.take("Internal"))
            .put("attachable", network.take("Attachable"))
            .put("enable_ipv6", network.take("EnableIPv6"))
            .put(
                "ipam",
                new YamlMapping()
                    .put("driver", ipam.take("Driver"))
                    .put("options", ipam.take("Options"))
                    .put("config", subnets))
            .put("labels", labels(network));
    return networks.declare(name, definition);
  }

  /// The API does not tell who chose a subnet, so one that looks like the cluster's choice counts
  /// as that.
  private boolean isAllocated(UnreadFields subnet) throws IOException {
    var swarm = fetch("/info").at("Swarm").at("Cluster");
    var pools = swarm.texts("DefaultAddrPool");
    var size = swarm.number("SubnetSize");
    var range = Cidr.parse(subnet.peek("Subnet"));
    return subnet.peek("IPRange").isEmpty()
        && subnet.at("AuxiliaryAddresses").json().isEmpty()
        && range.prefixLength() == (size == 0 ? Defaults.SUBNET_SIZE : size)
        && (pools.isEmpty() ? List.of(Defaults.ADDRESS_POOL) : pools)
            .stream().map(Cidr::parse).anyMatch(range::overlaps);
  }

  /// @param options of a mount; it keeps those that don't describe the volume
  String volume(String name, UnreadFields options) {
    if (!isOwn(options)) {
      return volumes.declare(name, external());
    }
    var driver = options.at("DriverConfig");
    return volumes.declare(
        name,
        new YamlMapping()
            .put("driver", driver.take("Name"))
            .put("driver_opts", driver.take("Options"))
            .put("labels", labels(options)));
  }

  /// The key of a secret; "" for none.
  String secret(String name) {
    var generated = generatedSecrets.get(name);
    return name.isEmpty() ? "" : secrets.declare(name, generated != null ? generated : external());
  }

  /// Reads which of the stack's secrets are generated. Call it before [#secret].
  void fetchGeneratedSecrets() throws IOException {
    var target = RequestTarget.of("/secrets").filter("label", STACK_LABEL + "=" + stack);
    for (var each : client.list(target)) {
      var spec = new UnreadFields(each.getAsJsonObject()).at("Spec");
      if (spec.peek("Generate").equals("true")) {
        generatedSecrets.put(
            spec.text("Name"),
            new YamlMapping()
                .put("labels", labels(spec))
                .put("x-skein", new YamlMapping().put("generate", true)));
      }
    }
  }

  List<Object> secrets(UnreadFields container) {
    var references = new ArrayList<Object>();
    for (var secret : container.each("Secrets")) {
      secret.take("SecretID");
      var key = secret(secret.text("SecretName"));
      var reference = reference(key, secret.at("File").without("Name", key));
      references.add(reference.json().size() == 1 ? key : reference);
    }
    return references;
  }

  /// The keys of the secrets by the names of their variables.
  YamlMapping secretVariables(UnreadFields container) {
    var variables = new YamlMapping();
    for (var variable : container.each("SecretEnv")) {
      variable.take("SecretID");
      variables.put(variable.text("Name"), secret(variable.text("SecretName")));
    }
    return variables;
  }

  List<YamlMapping> configs(UnreadFields container) throws IOException {
    var references = new ArrayList<YamlMapping>();
    for (var config : container.each("Configs")) {
      if (config.has("File")) {
        var spec = fetch("/configs", config.text("ConfigID")).at("Spec");
        var name = config.text("ConfigName");
        references.add(reference(configs.declare(name, config(name, spec)), config.at("File")));
      }
    }
    return references;
  }

  private YamlMapping config(String name, UnreadFields spec) {
    if (!isOwn(spec)) {
      return external();
    }
    var data = ByteString.copyFrom(Base64.getDecoder().decode(spec.text("Data")));
    if (!data.isValidUtf8() || data.toStringUtf8().contains("\0")) {
      warn("config %s is no text, so it is named and not exported".formatted(name));
      return external();
    }
    return new YamlMapping()
        .put("template_driver", spec.at("Templating").take("Name"))
        .put("labels", labels(spec))
        .put("content", data.toStringUtf8());
  }

  private static YamlMapping reference(String key, UnreadFields file) {
    file.without("UID", 0).without("GID", 0).without("Mode", USUAL_MODE);
    return new YamlMapping()
        .put("source", key)
        .put("target", file.take("Name"))
        .put("uid", file.take("UID"))
        .put("gid", file.take("GID"))
        .put("mode", file.has("Mode") ? "0" + Long.toOctalString(file.number("Mode")) : "");
  }

  void warnOfSecrets() {
    var named = secrets.names().stream().filter(it -> !generatedSecrets.containsKey(it)).toList();
    if (!named.isEmpty()) {
      warn("secrets are named, not exported; another cluster needs: " + String.join(", ", named));
    }
  }

  /// Adds the sections, and warns of the stack's objects that they don't cover.
  void addTo(YamlMapping file) throws IOException {
    for (var section : List.of(networks, volumes, secrets, configs)) {
      section.addTo(file);
    }
    for (var section : List.of(networks, secrets, configs)) {
      var unused = new TreeSet<String>();
      for (var each :
          client.list(
              RequestTarget.of("/" + section.title).filter("label", STACK_LABEL + "=" + stack))) {
        var object = new UnreadFields(each.getAsJsonObject());
        unused.add((section == networks ? object : object.at("Spec")).text("Name"));
      }
      section.names().forEach(unused::remove);
      if (!unused.isEmpty()) {
        warn(
            "%s that no service uses are left out: %s"
                .formatted(section.title, String.join(", ", unused)));
      }
    }
  }
}
