package dev.skein.manager.admission;

import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import com.google.protobuf.MessageOrBuilder;
import dev.skein.manager.fact.Endpoints;
import dev.skein.model.Ports;
import dev.skein.proto.v1.EndpointSpec;
import dev.skein.proto.v1.Options;
import dev.skein.proto.v1.PortConfig;

/// Preserves spec fields that Docker's API lacks. Docker's clients read a spec, change it and send
/// back only the fields they know.
final class BeyondDocker {

  private BeyondDocker() {}

  /// `given`, with unset non-Docker fields copied from `before`.
  @SuppressWarnings("unchecked") // A builder builds the type that it came from.
  static <M extends Message> M kept(M before, M given) {
    var kept = given.toBuilder();
    keep(before, kept);
    return (M) kept.build();
  }

  private static void keep(Message before, Message.Builder given) {
    if (before instanceof EndpointSpec old && given instanceof EndpointSpec.Builder endpoint) {
      endpoint.getPortsBuilderList().forEach(port -> keepOptions(old, port));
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

  /// Docker's client reorders ports, so a port is known by its numbers, protocol and mode.
  private static void keepOptions(EndpointSpec before, PortConfig.Builder given) {
    var port = given.build();
    before.getPortsList().stream()
        .filter(
            old ->
                old.getTargetPort() == port.getTargetPort()
                    && old.getPublishedPort() == port.getPublishedPort()
                    && Ports.protocol(old) == Ports.protocol(port)
                    && !Endpoints.isHostMode(port))
        .findFirst()
        .ifPresent(old -> keep(old, given));
  }

  private static boolean isSet(FieldDescriptor field, MessageOrBuilder message) {
    return field.hasPresence()
        ? message.hasField(field)
        : !message.getField(field).equals(field.getDefaultValue());
  }
}
