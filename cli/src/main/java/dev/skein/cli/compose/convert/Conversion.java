package dev.skein.cli.compose.convert;

import dev.skein.cli.compose.model.Problems;
import dev.skein.cli.compose.model.Project;
import dev.skein.cli.image.Build;
import dev.skein.cli.image.Shipment;
import dev.skein.proto.v1.StackContent;
import java.util.List;

/// A project as a stack.
///
/// @param content names a built image by its [Build]'s first tag, and shipped files by their
///     [Shipment]'s tag
public record Conversion(StackContent content, List<Build> builds, List<Shipment> shipments) {
  /// Converts a project that was read without errors. The result is incomplete if `problems` then
  /// has errors.
  public static Conversion of(Project project, String stack, Problems problems) {
    problems.error(project.root().place(), "", "stacks can't be converted yet");
    return new Conversion(StackContent.getDefaultInstance(), List.of(), List.of());
  }

  /// The name in the cluster of a service of the file. Such names have no dots.
  public static String serviceName(String stack, String service) {
    return stack + "_" + service.replace('.', '-');
  }
}
