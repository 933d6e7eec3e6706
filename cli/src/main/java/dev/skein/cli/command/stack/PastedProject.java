package dev.skein.cli.command.stack;

import dev.skein.api.backend.ComposeReader;
import dev.skein.cli.compose.convert.ConvertedStack;
import dev.skein.cli.compose.model.Diagnostics;
import dev.skein.model.image.ImageName;
import dev.skein.model.service.RuntimeKind;
import dev.skein.proto.v1.ComposeResult;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.PastedCompose;
import dev.skein.proto.v1.PastedText;
import dev.skein.proto.v1.StackContent;
import dev.skein.proto.v1.StoredImage;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Optional;

/// The daemon's [ComposeReader]: `skein stack deploy` for a project of two texts.
public final class PastedProject implements ComposeReader {
  @Override
  public PastedText reopen(Target target) {
    var shown = target.saved().toBuilder();
    try {
      var source = PastedSource.of(target, target.saved());
      var hidden = new HiddenVariables(source, source.convert(PastedSource.diagnostics()));
      return hidden.names().isEmpty() ? target.saved() : shown.setVariables(hidden.shown()).build();
    } catch (IOException | Diagnostics.LimitException _) {
      // Any part of a text that can't be read may be a secret.
      return shown.clearVariables().build();
    }
  }

  @Override
  public DeployStackRequest read(
      PastedCompose pasted, Target target, ComposeResult.Builder result) {
    var problems = PastedSource.diagnostics();
    var request =
        DeployStackRequest.newBuilder().setName(target.stack()).setPrune(pasted.getPrune());
    request.getPastedBuilder().setFile(pasted.getFile()).setVariables(pasted.getVariables());
    var unchanged = new ArrayList<MovedTagCheck.Kept>();
    try {
      var given = PastedSource.of(target, request.getPasted());
      var masked = ReopenedProject.masked(given);
      var converted = masked.convert(problems);
      var restored =
          converted == null || masked.variables().equals(given.variables())
              ? null
              : new ReopenedProject(given, PastedSource.of(target, target.saved()), problems)
                  .restore(converted);
      if (converted != null && problems.errors().isEmpty()) {
        request.setContent(pinned(converted.stack(), target, unchanged));
        request.setDefaultsLevel(ConvertedStack.DEFAULTS_LEVEL);
        for (var key : converted.project().inactive()) {
          request.addInactive(ConvertedStack.serviceName(target.stack(), key));
        }
        if (restored != null) {
          request.getContentBuilder().clearSecrets().addAllSecrets(restored.secrets());
          request.getPastedBuilder().setVariables(restored.variables());
        }
      }
    } catch (IOException e) {
      result.addErrors(String.valueOf(e.getMessage()));
    } catch (Diagnostics.LimitException _) {
      result.addErrors(".env: the variables grow too large: use \"skein stack deploy\"");
    } catch (StackOverflowError _) {
      result.addErrors("compose.yaml: " + PastedSource.TOO_MANY_PARTS);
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
