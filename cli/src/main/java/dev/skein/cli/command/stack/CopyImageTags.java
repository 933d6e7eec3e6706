package dev.skein.cli.command.stack;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.compose.convert.ConvertedStack;
import dev.skein.cli.framework.CommandContext;
import dev.skein.common.text.LetterCase;
import dev.skein.model.image.ImageName;
import dev.skein.model.task.TaskImages;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.StackList;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.UnaryOperator;

/// Keeps the builds of a copy from overwriting the image tags that its source runs.
final class CopyImageTags {
  private CopyImageTags() {}

  /// Returns the project with other tags for those builds, if the stack is or becomes a copy.
  static ConvertedStack protect(
      CommandContext context,
      EngineClient client,
      DeployStackRequest request,
      ConvertedStack project)
      throws IOException {
    var prefix = LetterCase.lower(request.getName()) + "-";
    var foreign =
        project.builds().stream()
            .flatMap(build -> build.tags().stream())
            .filter(tag -> !tag.startsWith(prefix))
            .toList();
    var sources = foreign.isEmpty() ? List.<String>of() : sources(client, request);
    if (sources.isEmpty()) {
      return project;
    }
    var services = new ArrayList<Service>();
    for (var source : sources) {
      services.addAll(StackLookup.services(client, source));
    }
    var taken =
        services.stream()
            .flatMap(service -> TaskImages.of(service.getSpec().getTaskTemplate()).stream())
            .filter(ImageName::isValid)
            .map(image -> ImageName.parse(image).fullRepository())
            .toList();
    var renamed = new TreeMap<String, String>();
    for (var tag : foreign) {
      if (taken.contains(ImageName.parse(tag).fullRepository())) {
        renamed.put(tag, prefix + tag.replaceFirst("^[^/]*[.:][^/]*/", "").replace('/', '-'));
      }
    }
    renamed.forEach((tag, own) ->
        context.warn(
            "the copy builds %s instead of %s, which stack %s uses"
                .formatted(own, tag, String.join(" or ", sources))));
    return rename(project, renamed);
  }

  /// Returns the stack's source, the stack that this is a copy of, and so on.
  private static List<String> sources(EngineClient client, DeployStackRequest request)
      throws IOException {
    var copyOf = new TreeMap<String, String>();
    for (var stack : client.get(StackLookup.PATH, StackList.getDefaultInstance()).getStacksList()) {
      copyOf.put(stack.getName(), stack.getCopyOf());
    }
    if (request.hasDataFrom()) {
      copyOf.put(request.getName(), request.getDataFrom().getStack());
    }
    var sources = new ArrayList<String>();
    var source = copyOf.remove(request.getName());
    while (source != null && !source.isEmpty() && !source.equals(request.getName())) {
      sources.add(source);
      source = copyOf.remove(source);
    }
    return sources;
  }

  static ConvertedStack rename(ConvertedStack project, Map<String, String> renamed) {
    UnaryOperator<String> rename = name -> renamed.getOrDefault(name, name);
    var content = project.content().toBuilder();
    for (var service : content.getServicesBuilderList()) {
      var spec = service.getSpecBuilder();
      var container = spec.getTaskTemplateBuilder().getContainerSpecBuilder();
      if (renamed.containsKey(container.getImage())) {
        container.setImage(rename.apply(container.getImage()));
        spec.putLabels(ConvertedStack.IMAGE_LABEL, container.getImage());
      }
      container.getMountsBuilderList().stream()
          .filter(mount -> mount.getType() == MountType.MOUNT_TYPE_IMAGE)
          .forEach(mount -> mount.setSource(rename.apply(mount.getSource())));
    }
    var builds = project.builds().stream().map(build -> build.withImageNames(rename)).toList();
    return new ConvertedStack(content.build(), builds, project.binds(), project.pullPeriods());
  }
}
