package dev.skein.cli.command.volume;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.format.Json;
import dev.skein.cli.format.Listing;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Entry;
import dev.skein.cli.framework.Command.Group;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Command.Naming;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ForEachArgument;
import dev.skein.cli.framework.InspectPrinter;
import dev.skein.cli.framework.ListingFlags;
import dev.skein.cli.value.KeyValue;
import dev.skein.common.file.TextFile;
import dev.skein.common.time.GoDuration;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.RepositorySpec;
import dev.skein.proto.v1.SavedRepository;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;

/// `skein volume repository …`
final class RepositoryCommands {
  private static final String PATH = "/skein/v1/repositories";
  private static final int CHECK_SECONDS = 3_900;
  private static final Naming NAMING = new Naming(PATH, "Spec.Name");
  private static final Flag PASSWORD =
      Flag.string(
          "password-secret", "secret", "Secret with the password that encrypts the backups");
  private static final Flag KEYS =
      Flag.string(
          "keys-secret",
          "secret",
          "Secret with the private SSH key, or with the lines AWS_ACCESS_KEY_ID=... and"
              + " AWS_SECRET_ACCESS_KEY=...");
  private static final Flag TRUST =
      Flag.string(
          "trust", "file", "SFTP known_hosts entries or private S3 CA certificate to trust");
  private static final Flag LABEL = Flag.pairs("label", 'l', "Set a label (KEY=VALUE)");
  private static final Flag INTERVAL =
      Flag.of(
          "check-interval",
          "duration",
          "Interval between integrity checks, 7d by default; 0 to disable",
          GoDuration::parseWithDays);
  private static final Flag NO_CHECK =
      Flag.bool("no-check", "Save the settings without testing the repository");

  private RepositoryCommands() {}

  static Group group() {
    return new Group(
        "Manage restic repositories for backups",
        new Entry("add", "Add a new or existing repository", RepositoryCommands::add),
        Entry.ls("List repositories", RepositoryCommands::ls),
        new Entry(
            "inspect", "Show detailed information on repositories", RepositoryCommands::inspect),
        new Entry("update", "Update a repository's URL or secrets", RepositoryCommands::update),
        new Entry("check", "Check the integrity of a repository", RepositoryCommands::check),
        Entry.rm("Remove repositories, keeping their data", RepositoryCommands::rm));
  }

  private static Leaf add() {
    return Leaf.of(
            "[OPTIONS] NAME URL",
            "Add a backup repository, initializing it if it does not exist. URL is an"
                + " absolute path, sftp:USER@HOST:PATH, sftp://USER@HOST:PORT/PATH or"
                + " s3:HOST/BUCKET.")
        .flags(PASSWORD, KEYS, TRUST, LABEL, INTERVAL, NO_CHECK)
        .examples(
            "skein volume repository add nas /mnt/nas/skein --password-secret restic",
            "skein volume repository add cloud s3:s3.example.com/backups --password-secret restic"
                + " --keys-secret s3")
        .calls(
            VolumeBackupCommands.SECONDS,
            (context, arguments, client) -> {
              var spec =
                  RepositorySpec.newBuilder()
                      .setName(arguments.argument(0))
                      .setUrl(arguments.argument(1));
              return report(
                  context,
                  RepositoryWaitNotice.during(
                      context,
                      spec.getName(),
                      () -> save(client, RequestTarget.of(PATH), spec, arguments)));
            });
  }

  private static Leaf update() {
    return Leaf.of(
            "[OPTIONS] REPOSITORY",
            "Update and test a repository. A new URL must point to the same backups.")
        .flags(
            Flag.string("url", "url", "Repository URL"),
            PASSWORD,
            KEYS,
            TRUST,
            LABEL,
            INTERVAL,
            NO_CHECK)
        .naming(NAMING)
        .examples("skein volume repository update --url /mnt/nas2/skein nas")
        .calls(
            VolumeBackupCommands.SECONDS,
            (context, arguments, client) -> {
              var name = arguments.name(0);
              return report(
                  context,
                  RepositoryWaitNotice.during(
                      context, name, () -> client.change(() -> replace(client, name, arguments))));
            });
  }

  private static SavedRepository replace(EngineClient client, String name, Arguments arguments)
      throws IOException {
    var read = client.get(RequestTarget.of(PATH, name), Repository.getDefaultInstance());
    var target =
        RequestTarget.of(PATH, read.getId())
            .path("/update")
            .with("version", read.getVersion().getIndex());
    var spec = read.getSpec().toBuilder().setUrl(arguments.text("url", read.getSpec().getUrl()));
    return save(client, target, spec, arguments);
  }

  private static SavedRepository save(
      EngineClient client, RequestTarget target, RepositorySpec.Builder spec, Arguments arguments)
      throws IOException {
    spec.setPasswordSecret(arguments.text("password-secret", spec.getPasswordSecret()))
        .setKeysSecret(arguments.text("keys-secret", spec.getKeysSecret()));
    for (var file : arguments.texts("trust")) {
      spec.setTrust(file.isEmpty() ? "" : TextFile.read(Path.of(file)));
    }
    arguments.copyDuration("check-interval", spec::setCheckInterval);
    arguments.all("label", KeyValue.class).forEach(it -> spec.putLabels(it.key(), it.value()));
    return client.post(
        target.withAny("unchecked", arguments.is("no-check") ? true : null),
        spec.build(),
        SavedRepository.getDefaultInstance());
  }

  private static int report(CommandContext context, SavedRepository saved) {
    saved.getWarningsList().forEach(context::warn);
    context.println(saved.getId());
    return ExitCode.SUCCESS;
  }

  private static Leaf check() {
    return Leaf.of(
            "REPOSITORY", "Check a repository's structure, and read up to 1 GiB of its data.")
        .naming(NAMING)
        .examples("skein volume repository check nas")
        .calls(
            CHECK_SECONDS,
            (context, arguments, client) -> {
              var name = arguments.name(0);
              var target = RequestTarget.of(PATH, name).path("/check").toString();
              var error =
                  RepositoryWaitNotice.during(
                          context,
                          name,
                          () -> client.post(target, null, Repository.getDefaultInstance()))
                      .getCheckError();
              if (!error.isEmpty()) {
                context.printError("The check of repository %s failed: %s".formatted(name, error));
                return ExitCode.FAILURE;
              }
              context.println("The check of repository %s found no errors.".formatted(name));
              return ExitCode.SUCCESS;
            });
  }

  private static String lastCheck(Repository repository, Instant now) {
    var result = repository.getCheckError().isEmpty() ? "ok, " : "failed, ";
    return repository.hasCheckedAt()
        ? result + HumanUnits.ago(repository.getCheckedAt(), now)
        : "never";
  }

  private static Leaf ls() {
    return Leaf.of("[OPTIONS]", "List repositories. Filters: id, name, label.")
        .flags(ListingFlags.FILTER, ListingFlags.FORMAT, ListingFlags.QUIET)
        .examples("skein volume repository ls")
        .readOnly()
        .calls(RepositoryCommands::list);
  }

  private static int list(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var listing =
        new Listing<Repository>("{{.ID}}\t{{.Name}}\t{{.URL}}\t{{.Checked}}", "ID")
            .field("Checked", repository -> lastCheck(repository, context.now()))
            .field("ID", Repository::getId)
            .field("Name", repository -> repository.getSpec().getName())
            .field("URL", repository -> repository.getSpec().getUrl());
    client.each(
        ListingFlags.target(PATH, arguments), Repository.getDefaultInstance(), listing::add);
    return ListingFlags.print(context, arguments, listing.sortBy("Name"));
  }

  private static Leaf inspect() {
    return Leaf.of(
            "[OPTIONS] REPOSITORY [REPOSITORY...]",
            "Show detailed information on repositories, as JSON.")
        .flags(InspectPrinter.FORMAT)
        .naming(NAMING)
        .examples("skein volume repository inspect nas")
        .readOnly()
        .calls(InspectPrinter.of("repository", InspectPrinter.below(PATH), Json::writeIndented));
  }

  private static Leaf rm() {
    return Leaf.of(
            "REPOSITORY [REPOSITORY...]",
            "Remove repositories that no service references. Their snapshots are not deleted.")
        .naming(NAMING)
        .examples("skein volume repository rm nas")
        .calls(ForEachArgument.removing(PATH));
  }
}
