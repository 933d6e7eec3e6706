package dev.skein.manager.stack.copy;

import dev.skein.manager.access.owner.ServiceNames;
import dev.skein.manager.service.state.TemplateExpander;
import dev.skein.manager.stack.state.StackCopies;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StackService;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Translates between the names that two stacks give to the same key of a Compose file.
public record StackKeys(String source, String target) {
  /// The keys for the source and for each stack that its data came from.
  List<StackKeys> lineage(ClusterState state) {
    return StackCopies.lineage(state, source).stream()
        .filter(name -> !name.equals(target))
        .map(name -> new StackKeys(name, target))
        .toList();
  }

  /// The source's name for an object of the target. A name without the prefix stays.
  String inSource(String name) {
    return name.startsWith(target + "_") ? source + name.substring(target.length()) : name;
  }

  /// The source's service with the same key, or null if it has none.
  @Nullable ServiceSpec sourceService(ClusterState state, ServiceSpec spec) {
    var service = state.serviceByName(inSource(spec.getName()));
    return service != null && Stacks.owner(service.getSpec()).equals(source)
        ? service.getSpec()
        : null;
  }

  /// The specs of the source's services: as they run, and as a running deployment will make them.
  List<ServiceSpec> sourceSpecs(ClusterState state) {
    var stack = state.byName(Kinds.STACK, source);
    var coming =
        stack == null || !Stacks.isDeploying(stack)
            ? Stream.<ServiceSpec>empty()
            : Stacks.definition(state, Stacks.latest(stack)).getServicesList().stream()
                .map(StackService::getSpec);
    var running = Stacks.members(state, Kinds.SERVICE, source).values().stream();
    return Stream.concat(running.map(Service::getSpec), coming).toList();
  }

  /// Whether a service name is or was that of one of the source's services.
  boolean isSourceService(ClusterState state, String name) {
    var service = state.serviceByName(name);
    return service != null
        ? Stacks.owner(service.getSpec()).equals(source)
        : name.startsWith(source + "_")
            && !(name.startsWith(target + "_") && target.length() > source.length())
            && !ServiceNames.isRecordedForOthers(state, name, source);
  }

  /// Fills in the placeholders of a mount's source.
  static String expand(ServiceSpec spec, String text, int slot) {
    return text.contains("{{")
        ? TemplateExpander.expanded(
            text,
            Service.newBuilder().setSpec(spec).build(),
            Node.getDefaultInstance(),
            Task.newBuilder().setSlot(slot).build())
        : text;
  }
}
