package dev.skein.manager.volume.state;

import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.Node;
import java.util.regex.Pattern;

/// Tells from a node's list of volumes whether a volume is deleted. Pure.
public final class DeletedVolumes {
  /// Nodes don't list the anonymous volumes with such names, but a service can mount one by name.
  private static final Pattern UNLISTED = Pattern.compile("[0-9a-f]{64}");

  private DeletedVolumes() {}

  /// Whether the node lists the volume, with or without data.
  public static boolean isListed(Node node, String volume) {
    var listed = node.getDescription().getVolumes();
    return listed.getWithDataList().contains(volume)
        || listed.getWithoutDataList().contains(volume);
  }

  /// Whether the node is known not to have the volume. The list of a node that is down may be
  /// outdated.
  public static boolean isAbsent(Node node, String volume) {
    return NodeStates.isReady(node)
        && node.getDescription().hasVolumes()
        && !node.getDescription().getVolumes().getIncomplete()
        && !isListed(node, volume)
        && !UNLISTED.matcher(volume).matches();
  }
}
