package dev.skein.cli.command.stack;

import dev.skein.api.backend.ComposeReader;
import dev.skein.cli.compose.convert.ConvertedStack;
import dev.skein.cli.compose.model.Diagnostics;
import dev.skein.proto.v1.ComposeResult;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.PastedCompose;
import dev.skein.proto.v1.PastedText;
import dev.skein.proto.v1.StackContent;
import dev.skein.proto.v1.StackService;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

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
        request.setContent(pinned(converted.stack(), target, unchanged, result));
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
      try (var tags = new MovedTagCheck(unchanged, target.lookUp())) {
        result.addAllWarnings(tags.warnings());
      }
    }
    return request.build();
  }

  /// Pins the services' images as the command does.
  ///
  /// @param unchanged takes the services that keep their digests without a lookup
  private static StackContent pinned(
      ConvertedStack conversion,
      ComposeReader.Target target,
      List<MovedTagCheck.Kept> unchanged,
      ComposeResult.Builder result)
      throws IOException {
    var kept = new DigestKeepPolicy(target.running(), conversion.pullPeriods(), null, target.now());
    var digests = new ServiceDigests(kept, target.isStored(), target::claims);
    digests.choose(
        conversion.content().getServicesList().stream()
            .map(StackService::getSpec)
            .filter(ServiceDigests::hasImage)
            .toList(),
        names -> TagLookups.run(names, target.lookUp(), _ -> {}));
    result.addAllErrors(digests.refusals()).addAllWarnings(digests.warnings());
    unchanged.addAll(digests.unchecked());
    var content = conversion.content().toBuilder();
    for (var service : content.getServicesBuilderList()) {
      var wanted = service.getSpec();
      DeploymentImagePinner.pin(
          service.getSpecBuilder().getTaskTemplateBuilder(), digests.pins().get(wanted.getName()));
      kept.stamp(wanted, service.getSpecBuilder());
    }
    return content.build();
  }
}
