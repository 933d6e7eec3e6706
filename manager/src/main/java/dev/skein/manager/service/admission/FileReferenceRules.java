package dev.skein.manager.service.admission;

import static dev.skein.manager.rpc.Rejection.invalid;

import dev.skein.manager.mutation.SpecLimits;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.service.RuntimeKind.FileArrival;
import dev.skein.model.task.FileReference;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.regex.Pattern;

/// Validates a service's references to secrets and configs.
public final class FileReferenceRules {
  /// The maximum number of references of a task. In a container, each is a mount.
  public static final int REFERENCES_MAX = 256;

  /// Linux's limit for one path component, applied here to the whole path.
  private static final int TARGET_BYTES = 255;

  private static final Pattern OWNER = Pattern.compile("[0-9]{0,9}");
  private static final Pattern NO_OWNER = Pattern.compile("0?");

  private FileReferenceRules() {}

  /// @throws Rejection naming the first problem
  static void check(ClusterState state, ServiceSpec service) throws Rejection {
    var spec = service.getTaskTemplate();
    var references = FileReference.of(spec);
    SpecLimits.checkCount(references.size(), "secrets and configs", REFERENCES_MAX);
    var files = RuntimeKind.of(spec).files();
    var taken = new LinkedHashMap<Path, FileReference>();
    for (var reference : references) {
      var kind = Kinds.of(reference);
      var found = state.objects(kind).get(reference.id());
      if (found == null || !found.getSpec().getName().equals(reference.name())) {
        throw invalid("%s not found: %s (id '%s')", kind, reference.name(), reference.id());
      }
      if (reference.isVariable()) {
        continue;
      }
      checkTarget(reference);
      checkAccess(reference, files);
      var path =
          switch (files) {
            case MOUNTS -> reference.inContainer();
            case DIRECTORY -> reference.ofProcess();
          };
      for (var other : taken.entrySet()) {
        if (other.getKey().startsWith(path) || path.startsWith(other.getKey())) {
          throw invalid(
              "%s and %s have a conflicting target: '%s'",
              other.getValue(), reference, reference.file().getName());
        }
      }
      taken.put(path, reference);
    }
    SecretVariableRules.checkValues(service.getName(), spec, state.objects(Kinds.SECRET)::get);
  }

  private static void checkTarget(FileReference reference) throws Rejection {
    var target = reference.file().getName();
    var parts = List.of(target.split("/", -1));
    if (reference.file().getNameBytes().size() > TARGET_BYTES
        || target.chars().anyMatch(c -> c < ' ' || c > '~')
        || parts.contains("..")
        || parts.getLast().isEmpty()
        || parts.getLast().equals(".")) {
      throw invalid(
          "%s: invalid target '%s': use a file's path of up to %d ASCII characters, without '..'",
          reference, target, TARGET_BYTES);
    }
  }

  private static void checkAccess(FileReference reference, FileArrival files) throws Rejection {
    for (var owner : List.of(reference.file().getUid(), reference.file().getGid())) {
      if (!OWNER.matcher(owner).matches()) {
        throw invalid(
            "%s: invalid uid or gid '%s': use a number of up to 9 digits", reference, owner);
      }
      if (files == FileArrival.DIRECTORY && !NO_OWNER.matcher(owner).matches()) {
        throw invalid(
            "%s: the files of a process belong to its user: leave uid and gid out", reference);
      }
    }
    // A service may already have a decimal 644. Only its lower nine bits count.
    var mode = reference.file().getMode();
    if ((mode & ~01777) != 0) {
      throw invalid("%s: invalid mode 0%o: use 0 to 0777", reference, mode);
    }
  }
}
