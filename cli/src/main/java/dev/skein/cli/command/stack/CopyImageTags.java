package dev.skein.cli.command.stack;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.compose.convert.ConvertedStack;
import dev.skein.cli.framework.CommandContext;
import dev.skein.common.text.LetterCase;
import dev.skein.model.image.ImageName;
import dev.skein.model.task.TaskImages;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.StackList;
import dev.skein.proto.v1.StackSummary;
import java.io.IOException;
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
    var source = foreign.isEmpty() ? "" : source(client, request);
    if (source.isEmpty()) {
      return project;
    }
    var taken =
        StackLookup.services(client, source).stream()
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
            "the copy builds %s instead of %s, which stack %s uses".formatted(own, tag, source)));
    return rename(project, renamed);
  }

  private static String source(EngineClient client, DeployStackRequest request) throws IOException {
    if (request.hasDataFrom()) {
      return request.getDataFrom().getStack();
    }
    return client.get(StackLookup.PATH, StackList.getDefaultInstance()).getStacksList().stream()
        .filter(stack -> stack.getName().equals(request.getName()))
        .map(StackSummary::getCopyOf)
        .findFirst()
        .orElse("");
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
