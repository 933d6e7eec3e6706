package dev.skein.cli.compose.convert;

import dev.skein.cli.compose.model.ComposeKey;
import dev.skein.cli.compose.model.ComposeProject;
import dev.skein.cli.compose.model.Diagnostics;
import dev.skein.cli.image.BindImage;
import dev.skein.cli.image.BuildSpec;
import dev.skein.manager.service.admission.OfflineSpecCheck;
import dev.skein.proto.v1.BindReport;
import dev.skein.proto.v1.StackContent;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/// A project as a stack.
///
/// @param content names a built image by its [BuildSpec]'s first tag, and shipped files by their
///   [BindImage]'s tag
/// @param pullPeriods how long the services with a `pull_policy` keep the digest of a tag, by their
///   full names
public record ConvertedStack(
    StackContent content,
    List<BuildSpec> builds,
    List<BindImage> binds,
    Map<String, Duration> pullPeriods) {
  /// The label by which both clients find the objects of a stack.
  public static final String STACK_LABEL = "com.docker.stack.namespace";

  /// The label with a service's image as the file names it.
  public static final String IMAGE_LABEL = "com.docker.stack.image";

  /// The pull period of a service that keeps its digest until its `image` changes.
  public static final Duration FOREVER = ChronoUnit.FOREVER.getDuration();

  /// Stands between a service's name and the number of a step of its `pre_start`.
  public static final String HOOK = "-pre-";

  /// Tells a leader of 0.9.0 that the file was read with the current defaults. Without it, that
  /// release would apply its earlier defaults to the next deployment of an old stack.
  public static final int DEFAULTS_LEVEL = 7;

  /// Converts a project to the stack of its name. The result is incomplete if `problems` then has
  /// errors.
  public static ConvertedStack of(ComposeProject project, Diagnostics problems) {
    return of(project, problems, BindReport.getDefaultInstance());
  }

  /// The same for a cluster that may have volumes of the project's relative binds.
  public static ConvertedStack of(
      ComposeProject project, Diagnostics problems, BindReport cluster) {
    var root = ComposeKey.root(project, problems);
    // The number of services is checked first, because some rules compare all pairs of services.
    var services = root.get("services");
    if (services.entries().size() > OfflineSpecCheck.STACK_SERVICES) {
      services.error(
          "a stack has at most "
              + OfflineSpecCheck.STACK_SERVICES
              + " services: split the project");
      return new ConvertedStack(StackContent.getDefaultInstance(), List.of(), List.of(), Map.of());
    }
    return new ProjectConverter(new StackNamespace(project), root, cluster).convert();
  }

  public static boolean hasRelativeBinds(ComposeProject project) {
    return !RelativeBinds.of(ComposeKey.root(project, new Diagnostics())).isEmpty();
  }

  /// Returns the suffix of the image's or volume's name for a path of the project.
  public static String shippedName(String relative) {
    return RelativeBinds.name(relative);
  }

  /// The volume of a relative bind that is not shipped as an image.
  public static String bindVolume(String stack, String relative, boolean isFile) {
    return stack + "_" + shippedName(relative) + (isFile ? BindLayout.FILE_VOLUME : "");
  }

  /// The name in the cluster of a service of the file. Such names have no dots.
  public static String serviceName(String stack, String service) {
    return stack + "_" + service.replace('.', '-');
  }

  /// The full names of the jobs of a service's `pre_start`, and of the service itself.
  public List<String> withHooks(String service) {
    var own = Pattern.quote(service) + "(" + HOOK + "[0-9]+)?";
    return content.getServicesList().stream()
        .map(each -> each.getSpec().getName())
        .filter(name -> name.matches(own))
        .toList();
  }
}
