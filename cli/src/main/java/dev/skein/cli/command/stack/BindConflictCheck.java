package dev.skein.cli.command.stack;

import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.compose.convert.ConvertedStack;
import dev.skein.cli.compose.model.ComposeProject;
import dev.skein.cli.compose.model.Diagnostics;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.image.BindImage;
import dev.skein.cli.image.BindImageFiles;
import dev.skein.common.text.UserText;
import dev.skein.model.image.ImageName;
import dev.skein.model.stack.SeedManifests;
import dev.skein.proto.v1.BindQuery;
import dev.skein.proto.v1.BindReport;
import dev.skein.proto.v1.BindVolume;
import dev.skein.proto.v1.DeployStackRequestOrBuilder;
import dev.skein.proto.v1.SeedAction;
import dev.skein.proto.v1.SeedOffer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;

/// Asks the nodes what a deployment or a rollback would do to the files of relative binds, and
/// refuses one that would not do what the user expects.
final class BindConflictCheck {
  static final Flag FLAG =
      Flag.choice(
              "on-conflict",
              "Action when a bind-mounted file was changed both locally and by a task",
              "fail",
              "keep",
              "replace")
          .byDefault("fail");

  /// A request has at most 4 MiB, and carries the manifest in Base64.
  private static final int MANIFEST_BYTES_MAX = 5 << 19;

  private static final int NAMED_MAX = 10;

  private final CommandContext context;
  private final EngineClient client;
  private final String stack;
  private final String onConflict;
  private final List<BindVolume> previews = new ArrayList<>();
  private final List<String> copies = new ArrayList<>();

  BindConflictCheck(
      CommandContext context, Arguments arguments, EngineClient client, String stack) {
    this.context = context;
    this.client = client;
    this.stack = stack;
    onConflict = arguments.text("on-conflict", "fail");
  }

  /// Converts a project so that its relative binds find the volumes that the cluster has.
  ConvertedStack convert(ComposeProject project, Diagnostics problems) throws IOException {
    var asks = problems.errors().isEmpty() && ConvertedStack.hasRelativeBinds(project);
    var report = asks ? ask(query()) : BindReport.getDefaultInstance();
    return ConvertedStack.of(project, problems, report);
  }

  /// Finds out what these shipments would change.
  void preview(List<BindImage> binds) throws IOException {
    for (var bind : binds) {
      var seeding = bind.seeding();
      if (seeding == null) {
        continue;
      }
      var manifest = SeedManifests.compress(new BindImageFiles(bind).manifest());
      if (manifest.size() > MANIFEST_BYTES_MAX) {
        context.warn(
            bind.source()
                + " has too many files for a preview: its tasks' logs will name any conflicts");
        manifest = SeedManifests.compress(seeding.layout());
      }
      var offer = SeedOffer.newBuilder().setVolume(seeding.volume()).setManifest(manifest);
      var found =
          ask(query().addOffers(offer)).getVolumesList().stream()
              .filter(each -> each.getName().equals(seeding.volume()) && !each.getNode().isEmpty())
              .toList();
      previews.addAll(found);
      seeding.layout().getRequiredList().forEach(path -> checkCopied(bind, path, found));
    }
  }

  private void checkCopied(BindImage bind, String path, List<BindVolume> found) {
    var seeding = Objects.requireNonNull(bind.seeding());
    var source = Files.isDirectory(bind.source()) ? bind.source().resolve(path) : bind.source();
    var shown = shown(source) + (Files.isDirectory(source) ? "/." : "");
    if (found.stream().allMatch(each -> each.getLackingList().contains(path))) {
      var node = found.isEmpty() ? "" : "--node " + found.getFirst().getNode() + " ";
      var target = "volume:%s:/%s".formatted(seeding.volume(), path);
      copies.add("skein cp " + node + quoted(shown) + " " + quoted(target));
    } else {
      context.warn(
          ("%s is unreadable or has more than %s: the tasks use the data in volume %s, and only"
                  + " files that git tracks are shipped")
              .formatted(shown(source), BindImageFiles.LIMITS, seeding.volume()));
    }
  }

  private String shown(Path source) {
    var relative = Path.of("").toAbsolutePath().relativize(source).toString();
    return relative.startsWith("../") ? relative : relative.isEmpty() ? "." : "./" + relative;
  }

  private static String quoted(String word) {
    return word.matches("[\\w./:-]+") ? word : "'" + word.replace("'", "'\\''") + "'";
  }

  /// Finds out what a rollback would change.
  ///
  /// @param revision 0 for the last good one
  void previewRollback(long revision) throws IOException {
    // The rollback itself says what is wrong with the stack or the revision.
    ApiException.unless(Set.of(403, 404), () -> ask(query().setRevision(revision)))
        .ifPresent(report -> previews.addAll(report.getVolumesList()));
  }

  /// The volumes whose files would change or are in conflict.
  List<BindVolume> changed() {
    return previews.stream().filter(each -> each.getChangesCount() > 0).toList();
  }

  /// Warns of files that will not arrive, and fails for those that the user has to decide about.
  ///
  /// @param isDryRun whether to only warn
  void judge(boolean isDryRun) throws FailureException {
    var refusals = new ArrayList<String>();
    if (!copies.isEmpty()) {
      refusals.add(
          ("a bind that is unreadable or has more than %s can't be shipped. Stop what writes to it,"
                  + " copy it into its volume once, and deploy again (--node chooses the node):\n"
                  + "  %s")
              .formatted(BindImageFiles.LIMITS, String.join("\n  ", copies)));
    }
    for (var volume : previews) {
      if (!volume.getProblem().isEmpty()) {
        context.warn(
            ("node %s can't compare the files of volume %s, because %s. A file that a task has"
                    + " changed will stay as it is")
                .formatted(volume.getNode(), volume.getName(), volume.getProblem()));
      }
      var skipped = files(volume, SeedAction.SEED_ACTION_SKIP);
      if (!skipped.isEmpty()) {
        context.warn("a database keeps its own files, and does not get " + skipped);
      }
      var conflicts = files(volume, SeedAction.SEED_ACTION_CONFLICT);
      if (!conflicts.isEmpty() && onConflict.equals("keep")) {
        context.warn("the tasks keep their own " + conflicts);
      } else if (!conflicts.isEmpty()) {
        refusals.add(
            ("the shipped files conflict with what a task has written: %s. Use --on-conflict keep"
                    + " for the node's files, or --on-conflict replace for the shipped ones")
                .formatted(conflicts));
      }
    }
    if (isDryRun) {
      refusals.forEach(context::warn);
    } else if (!refusals.isEmpty()) {
      throw new FailureException("nothing was changed: " + String.join("\n", refusals));
    }
  }

  private static String files(BindVolume volume, SeedAction action) {
    var paths =
        volume.getChangesList().stream()
            .filter(change -> change.getAction() == action)
            .map(change -> UserText.oneLine(ChangePrinter.path(volume, change)))
            .toList();
    return paths.isEmpty()
        ? ""
        : "%s%s (volume %s on node %s)"
            .formatted(
                String.join(", ", paths.subList(0, Math.min(paths.size(), NAMED_MAX))),
                paths.size() > NAMED_MAX ? " and more" : "",
                volume.getName(),
                volume.getNode());
  }

  /// Tells the nodes which seeds the request brings, and who wins conflicts.
  void announce(DeployStackRequestOrBuilder request) throws IOException {
    var query = query().setAnnounce(true);
    request.getContent().getServicesList().stream()
        .flatMap(
            each -> each.getSpec().getTaskTemplate().getContainerSpec().getMountsList().stream())
        .filter(mount -> previews.stream().anyMatch(is -> is.getName().equals(mount.getSource())))
        .filter(mount -> mount.getVolumeOptions().hasProjectBind())
        .map(mount ->
            SeedOffer.newBuilder()
                .setVolume(mount.getSource())
                .setSeed(ImageName.parse(mount.getVolumeOptions().getSeedImage()).digest())
                .build())
        .distinct()
        .forEach(query::addOffers);
    announce(query);
  }

  void announceRollback(long revision) throws IOException {
    announce(query().setAnnounce(true).setRevision(revision));
  }

  private void announce(BindQuery.Builder query) throws IOException {
    if (!previews.isEmpty()) {
      var _ = ask(query);
    }
    for (var volume : changed()) {
      if (volume.getChangesList().stream().anyMatch(ChangePrinter::setsAside)) {
        context.announce(
            ("Files that volume %s loses or has replaced are kept on node %s for 7 days: \"skein"
                    + " volume ls --cluster\" lists the old copy.")
                .formatted(volume.getName(), volume.getNode()));
      }
    }
  }

  private BindQuery.Builder query() {
    return BindQuery.newBuilder().setOverwrite(onConflict.equals("replace"));
  }

  private BindReport ask(BindQuery.Builder query) throws IOException {
    var target = StackLookup.query(stack, "binds").toString();
    return client.post(target, query.build(), BindReport.getDefaultInstance());
  }
}
