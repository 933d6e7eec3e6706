package dev.skein.model;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Options;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/// Keeps managers of different versions from reading the same log differently. A program's feature
/// level is the number of the last [Feature] it knows; the cluster's is the lowest of its managers.
/// Nothing newer may enter the log, and a manager that finds something newer stops instead of
/// ignoring it.
public final class Features {
  /// This program's level.
  public static final int PROGRAM = Feature.getDescriptor().getValues().getLast().getNumber();

  private static final int BASE = Feature.FEATURE_BASE_VALUE;

  /// The fields of each type that are new or can hold something new. Every write is checked, and
  /// reflection is slow.
  private static final Map<Descriptor, List<FieldDescriptor>> VERSIONED = new ConcurrentHashMap<>();

  private Features() {}

  /// The cluster's level: features above it must not enter the log.
  ///
  /// @param cluster null while the cluster is being created
  public static int level(@Nullable Cluster cluster) {
    return cluster == null ? PROGRAM : known(cluster.getFeatureLevel());
  }

  /// The level of the program that a node runs.
  public static int level(Node node) {
    return known(node.getDescription().getFeatureLevel());
  }

  /// A reported or stored level; programs older than feature levels report none.
  public static int known(int told) {
    return Math.max(told, BASE);
  }

  /// The first field or value of a message that is newer than this level, or unknown to this
  /// program; null if there is none. Walks the whole message.
  ///
  /// @return for example `create.service.spec.schedule` or `field 12 of create.task`
  public static @Nullable String beyond(int level, Message message) {
    return beyond(level, message, "");
  }

  private static @Nullable String beyond(int level, Message message, String path) {
    var type = message.getDescriptorForType();
    if (!message.getUnknownFields().isEmpty()) {
      for (var number : message.getUnknownFields().asMap().keySet()) {
        // Older programs wrote the fields that are reserved now.
        if (!type.isReservedNumber(number)) {
          return "field %d of %s".formatted(number, path.isEmpty() ? type.getName() : path);
        }
      }
    }
    for (var field : VERSIONED.computeIfAbsent(type, Features::versioned)) {
      for (var value : values(message, field)) {
        var name = path.isEmpty() ? field.getName() : path + "." + field.getName();
        if (level < PROGRAM && needs(field) > level) {
          return name;
        }
        var newer =
            switch (value) {
              case Message inner -> beyond(level, inner, name);
              case EnumValueDescriptor constant when needs(constant) > level ->
                  "value %d of %s".formatted(constant.getNumber(), name);
              default -> null;
            };
        if (newer != null) {
          return newer;
        }
      }
    }
    return null;
  }

  private static List<?> values(Message message, FieldDescriptor field) {
    if (field.isRepeated()) {
      return (List<?>) message.getField(field);
    }
    return message.hasField(field) ? List.of(message.getField(field)) : List.of();
  }

  private static List<FieldDescriptor> versioned(Descriptor type) {
    return type.getFields().stream()
        .filter(field -> needs(field) > BASE || canGrow(field))
        .toList();
  }

  private static boolean canGrow(FieldDescriptor field) {
    return switch (field.getJavaType()) {
      case ENUM -> true;
      case MESSAGE ->
          field.isMapField()
              ? canGrow(field.getMessageType().findFieldByName("value"))
              : !field.getMessageType().getFullName().startsWith("google.");
      default -> false;
    };
  }

  /// The lowest level that knows everything in a message. Walks the whole message.
  public static int needs(Message message) {
    var level = BASE;
    while (level < PROGRAM && beyond(level, message) != null) {
      level++;
    }
    return level;
  }

  /// The level that introduced the field.
  public static int needs(FieldDescriptor field) {
    return known(field.getOptions().getExtension(Options.needs).getNumber());
  }

  /// The level that introduced the value; [Integer#MAX_VALUE] if this program does not know it.
  public static int needs(EnumValueDescriptor value) {
    return value.getIndex() < 0
        ? Integer.MAX_VALUE
        : known(value.getOptions().getExtension(Options.valueNeeds).getNumber());
  }

  /// Why this program can't read a record of the log or a snapshot; null if it can.
  ///
  /// @param writer the level of the program that wrote it
  public static @Nullable String objection(int writer, Message written) {
    var newer = writer > PROGRAM ? beyond(PROGRAM, written) : null;
    return newer == null ? null : objection("`" + newer + "`, which this program does not know");
  }

  /// Why this program can't hold this cluster's state; null if it can.
  public static @Nullable String objection(@Nullable Cluster cluster) {
    var level = level(cluster);
    return level <= PROGRAM
        ? null
        : objection("feature level %d, this program %d".formatted(level, PROGRAM));
  }

  private static String objection(String what) {
    return "the cluster has "
        + what
        + ": update skein on this node. Its state is in order, and the new program goes on from it";
  }
}
