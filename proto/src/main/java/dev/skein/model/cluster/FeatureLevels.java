package dev.skein.model.cluster;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import com.google.protobuf.WireFormat;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Options;
import java.io.IOException;
import java.io.UncheckedIOException;
import org.jspecify.annotations.Nullable;

/// Keeps managers of different versions from reading the same log differently. A program's feature
/// level is the number of the last [Feature] it knows; the cluster's is the lowest of its managers.
/// Nothing newer may enter the log, and a manager that finds something newer stops instead of
/// ignoring it. The manager's `Admission` refuses the requests that need a newer level.
public final class FeatureLevels {
  /// This program's level.
  public static final int PROGRAM = Feature.getDescriptor().getValues().getLast().getNumber();

  /// The level of the previous release. Older nodes are refused, and older state is migrated before
  /// anything else uses it, so no other code checks for this level or a lower one.
  public static final int OLDEST_PEER = 13;

  /// The version of the release with that level.
  public static final String PREVIOUS_RELEASE = "0.9.0";

  /// The level of the first release, which reports and stores none.
  private static final int BASE = 1;

  private FeatureLevels() {}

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

  /// Why a node that runs a program of this level can't be in the cluster; null if it can.
  public static @Nullable String refusalOfNode(int level) {
    return level >= OLDEST_PEER
        ? null
        : ("the node runs a release before %s, which can't run beside the leader's. Install the"
                + " leader's release on the node, and reboot it")
            .formatted(PREVIOUS_RELEASE);
  }

  /// The first field or value of a message that is newer than this level, or unknown to this
  /// program; null if there is none. Walks the whole message.
  ///
  /// @return for example `create.service.spec.schedule` or `field 12 of create.task`
  public static @Nullable String beyond(int level, Message message) {
    try {
      // Every write is checked. Its bytes hold only the fields that are set, and reflection is
      // slow.
      var in = CodedInputStream.newInstance(message.toByteArray());
      var newer = beyond(level, message.getDescriptorForType(), in);
      return newer == null ? null : newer.text(message.getDescriptorForType());
    } catch (IOException malformed) {
      throw new UncheckedIOException(malformed);
    }
  }

  /// Something newer. Its path is built on the way out, so a message without any costs no text.
  ///
  /// @param part for example `field 12 of `; empty if the path names the newer field itself
  private record Newer(String part, String path) {
    Newer below(FieldDescriptor field) {
      return new Newer(part, path.isEmpty() ? field.getName() : field.getName() + "." + path);
    }

    String text(Descriptor root) {
      return part + (path.isEmpty() ? root.getName() : path);
    }
  }

  private static @Nullable Newer beyond(int level, Descriptor type, CodedInputStream in)
      throws IOException {
    for (var tag = in.readTag(); tag != 0; tag = in.readTag()) {
      var number = WireFormat.getTagFieldNumber(tag);
      var field = type.findFieldByNumber(number);
      if (field == null || WireFormat.getTagWireType(tag) != wireType(field)) {
        return new Newer("field " + number + " of ", "");
      } else if (level < PROGRAM && needs(field) > level) {
        return new Newer("", field.getName());
      } else if (!canGrow(field)) {
        in.skipField(tag);
      } else {
        var newer = within(level, field, in);
        if (newer != null) {
          return newer.below(field);
        }
      }
    }
    return null;
  }

  /// Reads a message, an enum's value or a list of values.
  private static @Nullable Newer within(int level, FieldDescriptor field, CodedInputStream in)
      throws IOException {
    if (wireType(field) == WireFormat.WIRETYPE_VARINT) {
      return newerValue(level, field, in.readEnum());
    }
    var outer = in.pushLimit(in.readRawVarint32());
    Newer newer = null;
    while (newer == null && !in.isAtEnd()) {
      newer =
          field.isPacked()
              ? newerValue(level, field, in.readEnum())
              : beyond(level, field.getMessageType(), in);
    }
    in.popLimit(outer);
    return newer;
  }

  private static @Nullable Newer newerValue(int level, FieldDescriptor field, int number) {
    var value = field.getEnumType().findValueByNumber(number);
    return value == null || (level < PROGRAM && needs(value) > level)
        ? new Newer("value " + number + " of ", "")
        : null;
  }

  private static int wireType(FieldDescriptor field) {
    return field.isPacked()
        ? WireFormat.WIRETYPE_LENGTH_DELIMITED
        : field.getLiteType().getWireType();
  }

  private static boolean canGrow(FieldDescriptor field) {
    return switch (field.getJavaType()) {
      case ENUM -> true;
      case MESSAGE -> !field.getMessageType().getFullName().startsWith("google.");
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

  /// Returns the cluster with a higher level. The safe defaults then wait until the migration has
  /// recorded the exceptions that existing services need.
  public static Cluster.Builder raise(Cluster cluster, int level) {
    var safeDefaults = Feature.FEATURE_SAFE_DEFAULTS_VALUE;
    var raised = cluster.toBuilder().setFeatureLevel(level);
    return level(cluster) < safeDefaults && level >= safeDefaults
        ? raised.setExceptionsPending(true)
        : raised;
  }
}
