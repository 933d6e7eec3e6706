package dev.skein.cli.compose.export;

import dev.skein.cli.compose.convert.ConvertedStack;
import dev.skein.cli.compose.model.UnreadFields;
import dev.skein.cli.compose.model.YamlMapping;
import dev.skein.cli.value.PortOption;
import dev.skein.model.network.Networks;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/// Writes how a service joins networks and publishes ports.
final class NetworkFields {

  private NetworkFields() {}

  /// @param key the service's name in the file, which is its alias by itself
  /// @param own the service's `x-skein`
  static void map(
      String key,
      boolean isStep,
      UnreadFields spec,
      YamlMapping service,
      YamlMapping own,
      TopLevelResources declared)
      throws IOException {
    var options = new ArrayList<YamlMapping>();
    var ports =
        spec.at("EndpointSpec").each("Ports").stream().map(port -> port(port, options)).toList();
    service.put("ports", ports);
    own.put("ports", options);

    // Older clients of Docker's wrote the networks beside the template.
    var attachments = new ArrayList<>(spec.at("TaskTemplate").each("Networks"));
    attachments.addAll(spec.each("Networks"));
    var networks = new YamlMapping();
    var exact = !attachments.isEmpty() || own.json().has("runtime");
    if (!exact) {
      service.put("network_mode", Networks.BRIDGE);
    }
    for (var attachment : attachments) {
      var network = declared.fetch("/networks", attachment.text("Target"));
      var name = network.peek("Name");
      // With `network_mode`, ports would have no effect.
      if (Networks.isLocal(name) && attachments.size() == 1 && ports.isEmpty()) {
        service.put("network_mode", name);
        return;
      }
      var aliases = attachment.texts("Aliases");
      var isNamed = isStep || aliases.reversed().remove(key) || Networks.isLocal(name);
      var settings = new YamlMapping();
      if (!isNamed && spec.at("Labels").has(ConvertedStack.IMAGE_LABEL)) {
        settings.set("use_service_name_alias", false);
      } else {
        exact &= isNamed;
      }
      networks.set(
          declared.network(network),
          settings
              .put("aliases", aliases)
              .put("ipv4_address", attachment.take("IPv4Address"))
              .put("ipv6_address", attachment.take("IPv6Address"))
              .put("mac_address", attachment.take("MacAddress"))
              .put("driver_opts", attachment.take("DriverOpts")));
    }
    if (!exact) {
      declared.warn(
          "service %s was not made from a file: deploying the file replaces its tasks"
              .formatted(key));
    }
    if (!networks.json().asMap().values().stream().allMatch(YamlMapping::isEmpty)) {
      service.put("networks", networks);
    } else if (!networks.json().keySet().equals(Set.of("default"))) {
      service.put("networks", List.copyOf(networks.json().keySet()));
    }
  }

  /// @param options gets the port's entry for `x-skein`, if it needs one
  private static Object port(UnreadFields port, List<YamlMapping> options) {
    var target = port.number("TargetPort");
    var published = port.number("PublishedPort");
    var protocol = port.without("Protocol", "tcp").text("Protocol");
    var address = port.text("HostAddr");
    var numbers =
        new YamlMapping()
            .put("target", target)
            .put("published", published)
            .put("protocol", protocol);
    var chosen = new YamlMapping();
    for (var option : PortOption.values()) {
      chosen.put(option.key().replace('-', '_'), port.at("Options").take(option.field()));
    }
    if (!chosen.isEmpty()) {
      options.add(new YamlMapping().putAll(numbers).putAll(chosen));
    }
    var mode = port.without("PublishMode", "ingress").text("PublishMode");
    var name = port.text("Name");
    if (!(mode + name).isEmpty() || address.contains(":")) {
      return numbers.put("host_ip", address).put("mode", mode).put("name", name);
    }
    var outside = (address.isEmpty() ? "" : address + ":") + (published == 0 ? "" : published);
    return (outside.isEmpty() ? "" : outside + ":")
        + target
        + (protocol.isEmpty() ? "" : "/" + protocol);
  }
}
