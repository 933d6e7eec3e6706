package dev.skein.cli.command.stack;

import dev.skein.api.backend.ComposeReader;
import dev.skein.cli.compose.convert.ConvertedStack;
import dev.skein.cli.compose.model.Diagnostics;
import dev.skein.cli.compose.read.ComposeFiles;
import dev.skein.cli.compose.read.ComposeOptions;
import dev.skein.common.file.TextFile;
import dev.skein.model.image.ImageName;
import dev.skein.model.service.RuntimeKind;
import dev.skein.proto.v1.BindReport;
import dev.skein.proto.v1.ComposeResult;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.PastedCompose;
import dev.skein.proto.v1.StackContent;
import dev.skein.proto.v1.StoredImage;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Optional;

/// The daemon's [ComposeReader]: `skein stack deploy` for a project of two texts.
public final class PastedProject {
  /// The characters that aliases, variables and copies may add up to, on a daemon's small heap.
  private static final int ALLOWANCE = 2 << 20;

  private PastedProject() {}

  /// See [ComposeReader#read].
  public static DeployStackRequest read(
      PastedCompose pasted, ComposeReader.Target target, ComposeResult.Builder result) {
    var problems = new Diagnostics(ALLOWANCE);
    var request =
        DeployStackRequest.newBuilder().setName(target.stack()).setPrune(pasted.getPrune());
    var level = target.defaultsLevel();
    var unchanged = new ArrayList<MovedTagCheck.Kept>();
    try {
      var file = TextFile.read(pasted.getFileBytes().newInput(), "compose.yaml");
      var variables = TextFile.read(pasted.getVariablesBytes().newInput(), ".env");
      var project =
          ComposeFiles.load(ComposeOptions.pasted(target.stack(), file, variables), problems);
      var conversion =
          project == null
              ? null
              : ConvertedStack.of(project, problems, BindReport.getDefaultInstance(), level);
      if (project != null && conversion != null && problems.errors().isEmpty()) {
        request.setContent(pinned(conversion, target, unchanged)).setDefaultsLevel(level);
        for (var key : project.inactive()) {
          request.addInactive(ConvertedStack.serviceName(target.stack(), key));
        }
      }
    } catch (IOException e) {
      result.addErrors(String.valueOf(e.getMessage()));
    } catch (Diagnostics.LimitException _) {
      // It is among the errors.
    } catch (StackOverflowError _) {
      // A regular expression can recurse for each part of a value, and must not end the daemon.
      result.addErrors("compose.yaml: a value has too many parts: shorten it");
    }
    result.addAllErrors(ComposeFlags.shown(problems.errors()));
    result.addAllWarnings(ComposeFlags.shown(problems.warnings()));
    // The user reads the warnings beside the difference, before confirming it.
    if (!pasted.hasShown()) {
      try (var tags = new MovedTagCheck(unchanged, target.digestCall())) {
        result.addAllWarnings(tags.warnings());
      }
    }
    return request.build();
  }

  /// A service keeps its digest as in the command, unless the cluster has an image with that tag.
  ///
  /// @param unchanged takes the services that keep their digests
  private static StackContent pinned(
      ConvertedStack conversion, ComposeReader.Target target, List<MovedTagCheck.Kept> unchanged) {
    var kept = new DigestKeepPolicy(target.running(), conversion.pullPeriods(), target.now());
    var found = new HashMap<String, Optional<StoredImage>>();
    var content = conversion.content().toBuilder();
    for (var service : content.getServicesBuilderList()) {
      var wanted = service.getSpec();
      var name = DigestKeepPolicy.image(wanted);
      if (RuntimeKind.of(wanted.getTaskTemplate()).hasImage() && ImageName.isValid(name)) {
        var source = target.isStored().test(name) ? null : kept.source(wanted);
        if (source != null) {
          var digest = DeploymentImagePinner.pinOf(source).getDigest();
          unchanged.add(new MovedTagCheck.Kept(wanted.getName(), name, digest));
        }
        DeploymentImagePinner.pin(
            service.getSpecBuilder().getTaskTemplateBuilder(),
            source == null
                ? found.computeIfAbsent(name, target.lookUp()).orElse(null)
                : DeploymentImagePinner.pinOf(source));
      }
      kept.stamp(wanted, service.getSpecBuilder());
    }
    return content.build();
  }
}
