package dev.skein.cli.compose.convert;

import dev.skein.cli.compose.model.ComposeKey;
import dev.skein.model.container.ContainerSettingRules;
import dev.skein.proto.v1.DriverConfig;
import dev.skein.proto.v1.ServiceSpec;
import java.util.ArrayList;

/// Maps the keys of a service that describe its container alone.
final class ContainerKeys {
  private ContainerKeys() {}

  static void map(ComposeKey service, ServiceSpec.Builder spec) {
    for (var setting : service.entries()) {
      // Each key is checked alone, so that an error has its line.
      var part = OptionKeys.read(service, setting.name());
      var alone = part.getTaskTemplate().getContainerSpec();
      setting.check(() -> ContainerSettingRules.check(alone, DriverConfig.getDefaultInstance()));
      spec.mergeFrom(part);
    }
    var container = spec.getTaskTemplateBuilder().getContainerSpecBuilder();
    var check = service.get("healthcheck");
    if (check.get("disable").isTrue()) {
      container.getHealthcheckBuilder().addTest("NONE");
    } else if (check.isSet()) {
      container.getHealthcheckBuilder().addAllTest(check.get("test").texts());
      OptionKeys.map(service, "healthcheck", spec);
    }
    // As in Docker, a capability that is both added and dropped is added.
    var dropped = new ArrayList<>(container.getCapabilityDropList());
    dropped.removeAll(container.getCapabilityAddList());
    container.clearCapabilityDrop().addAllCapabilityDrop(dropped);
    var entrypoint = service.get("entrypoint");
    if (entrypoint.isSet() && container.getCommandCount() == 0) {
      if (container.getArgsCount() > 0) {
        container.addCommand("");
      } else {
        entrypoint.error("an empty entrypoint leaves nothing to run: add a command");
      }
    }
  }
}
