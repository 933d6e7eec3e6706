package dev.skein.manager.volume.backup;

import static dev.skein.manager.rpc.Rejection.invalid;
import static dev.skein.manager.rpc.Rejection.precondition;

import dev.skein.common.text.UserText;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.stack.SeedManifests;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.RestoreVolumeRequest;
import java.util.List;
import java.util.TreeSet;

/// The rules for a restore of single files and directories. Pure.
final class RestorePathRules {
  private static final int CHARACTERS_MAX = 4_096;

  private RestorePathRules() {}

  /// The request's paths relative to the volume, without those that lie below another.
  static List<String> of(RestoreVolumeRequest request) throws Rejection {
    if (request.getPathsCount() > 0 && request.getName().isEmpty()) {
      throw invalid("--path is for one volume: give its name");
    }
    if (String.join(" ", request.getPathsList()).length() > CHARACTERS_MAX) {
      throw invalid("the paths exceed the limit of %d characters together", CHARACTERS_MAX);
    }
    var paths = new TreeSet<String>();
    for (var given : request.getPathsList()) {
      var path = given.replaceAll("^\\.?/+|/+$", "");
      if (path.isEmpty() || !SeedManifests.isPath(path)) {
        throw invalid(
            "invalid path '%s': name a file or directory below the volume's top, such as a/b.txt",
            UserText.oneLine(given));
      }
      paths.add(path);
    }
    return paths.stream()
        .filter(path -> !SeedManifests.isWithin(SeedManifests.parent(path), paths))
        .toList();
  }

  /// Refuses a node on which a replica would end up without its other files.
  static void checkTarget(RestoreVolumeRequest request, Node target, boolean hasVolume)
      throws Rejection {
    if (!hasVolume && request.getAs().isEmpty()) {
      throw precondition(
          "node %s lacks the volume %s: restore all of it, or these paths into a new volume with"
              + " --as",
          NodeNames.of(target), request.getName());
    }
  }
}
