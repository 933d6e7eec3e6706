package dev.skein.manager.service.admission;

import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import com.google.protobuf.MessageOrBuilder;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.model.network.Ports;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.EndpointSpec;
import dev.skein.proto.v1.Options;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.TaskSpec;
import java.util.ArrayList;
import java.util.List;

/// Preserves spec fields that Docker's API lacks. Docker's clients read a spec, change it and send
/// back only the fields they know.
public final class ExtensionFields {

  private ExtensionFields() {}

  /// Returns `given`, with unset non-Docker fields copied from `before`.
  @SuppressWarnings("unchecked")
  public // A builder builds the type that it came from.
  static <M extends Message> M kept(M before, M given) {
    var kept = given.toBuilder();
    keep(before, kept);
    return (M) kept.build();
  }

  private static void keep(Message before, Message.Builder given) {
    if (before instanceof EndpointSpec old && given instanceof EndpointSpec.Builder endpoint) {
      keepPorts(old.getPortsList(), endpoint.getPortsBuilderList());
    }
    if (before instanceof TaskSpec old
        && Vms.isVm(old)
        && given instanceof TaskSpec.Builder task
        && task.getRuntime().isEmpty()) {
      task.setRuntime(old.getRuntime());
    }
    if (before instanceof TaskSpec old && given instanceof TaskSpec.Builder task) {
      for (var network : task.getNetworksBuilderList()) {
        old.getNetworksList().stream()
            .filter(each -> each.getTarget().equals(network.getTarget()))
            .forEach(each -> keep(each, network));
      }
    }
    if (before instanceof ContainerSpec old && given instanceof ContainerSpec.Builder container) {
      for (var mount : container.getMountsBuilderList()) {
        old.getMountsList().stream()
            .filter(each ->
                each.getType() == mount.getType()
                    && each.getSource().equals(mount.getSource())
                    && each.getTarget().equals(mount.getTarget()))
            .forEach(each -> keep(each, mount));
      }
    }
    for (var entry : before.getAllFields().entrySet()) {
      var field = entry.getKey();
      if (field.getOptions().getExtension(Options.beyondDocker)) {
        if (!isSet(field, given)) {
          given.setField(field, entry.getValue());
        }
      } else if (entry.getValue() instanceof Message inner) {
        var part = ((Message) given.getField(field)).toBuilder();
        keep(inner, part);
        var built = part.build();
        // Setting an unchanged message could replace the given member of a oneof.
        if (!built.equals(given.getField(field))) {
          given.setField(field, built);
        }
      }
    }
  }

  /// Docker's client reorders ports, so a port is known by its numbers and protocol. A port that
  /// replaces a port with an address gets that address: `docker stack deploy` drops it from the
  /// file, and the port must not open to everyone. The same goes for an allow list.
  private static void keepPorts(List<PortConfig> before, List<PortConfig.Builder> given) {
    var gone = new ArrayList<>(before);
    var added = new ArrayList<PortConfig.Builder>();
    for (var port : given) {
      var same = gone.stream().filter(old -> sharedNumbers(old, port.build()) == 2).findFirst();
      if (same.isPresent()) {
        gone.remove(same.get());
        keep(
            ServicePorts.isHostMode(port.build())
                ? same.get().toBuilder().clearOptions().build()
                : same.get(),
            port);
      } else {
        added.add(port);
      }
    }
    for (var port : added) {
      gone.stream()
          .filter(old -> !old.getHostAddr().isEmpty() && sharedNumbers(old, port.build()) > 0)
          .filter(_ -> port.getHostAddr().isEmpty())
          .findFirst()
          .ifPresent(old -> port.setHostAddr(old.getHostAddr()));
      gone.stream()
          .filter(old -> old.getOptions().getAllowCount() > 0)
          .filter(old -> sharedNumbers(old, port.build()) > 0)
          .filter(_ -> !port.hasOptions() && !ServicePorts.isHostMode(port.build()))
          .findFirst()
          .ifPresent(old -> port.getOptionsBuilder().addAllAllow(old.getOptions().getAllowList()));
    }
  }

  /// Counts the matches among the target and published port. Returns 0 if the protocols differ.
  private static int sharedNumbers(PortConfig one, PortConfig other) {
    return Ports.protocol(one) != Ports.protocol(other)
        ? 0
        : (one.getTargetPort() == other.getTargetPort() ? 1 : 0)
            + (one.getPublishedPort() == other.getPublishedPort() ? 1 : 0);
  }

  private static boolean isSet(FieldDescriptor field, MessageOrBuilder message) {
    if (field.isRepeated()) {
      return message.getRepeatedFieldCount(field) > 0;
    }
    return field.hasPresence()
        ? message.hasField(field)
        : !message.getField(field).equals(field.getDefaultValue());
  }
}
