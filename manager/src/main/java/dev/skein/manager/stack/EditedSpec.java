package dev.skein.manager.stack;

import static dev.skein.manager.rpc.Rejection.invalid;

import dev.skein.common.text.Quantity;
import dev.skein.common.text.UserText;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.route.RouteText;
import dev.skein.model.route.Routes;
import dev.skein.model.service.LiteralText;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.EditServiceRequest;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.TaskSpec;
import java.util.ArrayList;

/// Applies an edit to a service's spec, as the flags of `service update` would. Pure.
final class EditedSpec {
  private EditedSpec() {}

  static ServiceSpec of(ServiceSpec present, EditServiceRequest edit) throws Rejection {
    var spec = present.toBuilder();
    try {
      setVariables(spec.getTaskTemplateBuilder().getContainerSpecBuilder(), edit);
      setRoutes(spec, edit);
      setImage(spec.getTaskTemplateBuilder(), edit);
      setResources(spec.getTaskTemplateBuilder(), edit);
    } catch (IllegalArgumentException wrongText) {
      throw invalid("%s", String.valueOf(wrongText.getMessage()));
    }
    return spec.build();
  }

  private static void setVariables(ContainerSpec.Builder container, EditServiceRequest edit)
      throws Rejection {
    var variables = new ArrayList<>(container.getEnvList());
    for (var name : edit.getRemoveVariablesList()) {
      if (!variables.removeIf(each -> name(each).equals(name))) {
        throw invalid("the service has no variable %s", UserText.oneLine(name));
      }
    }
    for (var variable : edit.getSetVariablesMap().entrySet()) {
      var name = variable.getKey();
      if (!name.matches("[^=\\s]+")) {
        throw invalid("a variable's name must not be empty, or have spaces or '='");
      }
      var text = name + "=" + LiteralText.of(variable.getValue());
      variables.replaceAll(each -> name(each).equals(name) ? text : each);
      if (!variables.contains(text)) {
        variables.add(text);
      }
    }
    container.clearEnv().addAllEnv(variables);
  }

  private static String name(String variable) {
    return variable.split("=", 2)[0];
  }

  /// Admission makes the routes of labels anew, and refuses a second route with their address.
  private static void setRoutes(ServiceSpec.Builder spec, EditServiceRequest edit)
      throws Rejection {
    var routes = new ArrayList<>(spec.getRoutesList());
    routes.removeIf(Route::getFromLabel);
    for (var text : edit.getRemoveRoutesList()) {
      var address = RouteText.address(text);
      if (!routes.removeIf(each -> Routes.address(each).equals(address))) {
        throw invalid("the service has no route %s, or a label makes it", address);
      }
    }
    var added = edit.getAddRoutesList().stream().map(RouteText::parse).toList();
    var replaced = added.stream().map(Routes::address).toList();
    routes.removeIf(each -> replaced.contains(Routes.address(each)));
    spec.clearRoutes().addAllRoutes(routes).addAllRoutes(added);
  }

  private static void setImage(TaskSpec.Builder task, EditServiceRequest edit) {
    if (edit.hasImage()) {
      task.getContainerSpecBuilder().setImage(edit.getImage());
      if (task.hasPlacement() || edit.getPlatformsCount() > 0) {
        task.getPlacementBuilder().clearPlatforms().addAllPlatforms(edit.getPlatformsList());
      }
    }
  }

  private static void setResources(TaskSpec.Builder task, EditServiceRequest edit) {
    if (edit.hasLimitCpu()) {
      task.getResourcesBuilder()
          .getLimitsBuilder()
          .setNanoCpus(Quantity.nanoCpus(edit.getLimitCpu()));
    }
    if (edit.hasLimitMemory()) {
      task.getResourcesBuilder()
          .getLimitsBuilder()
          .setMemoryBytes(Quantity.bytes(edit.getLimitMemory()));
    }
    if (edit.hasLimitPids()) {
      task.getResourcesBuilder().getLimitsBuilder().setPids(edit.getLimitPids());
    }
    if (edit.hasReserveCpu()) {
      var cpus = Quantity.nanoCpus(edit.getReserveCpu());
      task.getResourcesBuilder().getReservationsBuilder().setNanoCpus(cpus);
    }
    if (edit.hasReserveMemory()) {
      var bytes = Quantity.bytes(edit.getReserveMemory());
      task.getResourcesBuilder().getReservationsBuilder().setMemoryBytes(bytes);
    }
  }
}
