package dev.skein.cli.command.cluster;

import com.google.protobuf.ByteString;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.command.alert.AlertCommands;
import dev.skein.cli.command.swarm.SwarmCommands;
import dev.skein.cli.command.volume.VolumeCommands;
import dev.skein.cli.framework.Command;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.FailureMessages;
import dev.skein.cli.framework.Subcommand;
import dev.skein.cli.framework.UsageException;
import dev.skein.common.file.TextFile;
import dev.skein.common.time.RealTime;
import dev.skein.model.volume.RepositoryLocation;
import dev.skein.proto.v1.AlertChannel;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.ConfigSpec;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Repository;
import java.io.Console;
import java.io.IOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;

/// Offers what production needs and a cluster still lacks: ACME, backups, a channel for alerts, the
/// autopilot and image retention. It runs the ordinary commands with the answers, and prints the
/// commands for whatever is skipped.
public final class ProductionOffers {
  private static final String REPOSITORY = "backups";
  private static final String CHANNEL = "ops";

  private final CommandContext context;
  private final EngineClient client;
  private final List<String> skipped = new ArrayList<>();

  /// The same in each attempt, because a failed one may have created the repository.
  private final String generated = randomHex(16);

  /// One attempt at an offer.
  private interface Dialog {
    /// @return false if the user skips the offer
    boolean hold(Console console) throws IOException;
  }

  private ProductionOffers(CommandContext context, EngineClient client) {
    this.context = context;
    this.client = client;
  }

  /// Makes the offers. It never waits without a terminal, and a failure is only a warning.
  ///
  /// @param context must lead to the cluster, as after [CommandContext#useContext]
  public static void offer(CommandContext context) {
    offer(context, true);
  }

  /// As [#offer(CommandContext)], after a choice about the autopilot.
  ///
  /// @throws IOException if the autopilot that the user has chosen can't be switched on
  public static void offerWithAutopilot(CommandContext context, boolean isOn) throws IOException {
    if (isOn) {
      try (var client = context.client()) {
        var _ = new ProductionOffers(context, client).swarmUpdate("--autopilot");
      }
    }
    offer(context, false);
  }

  private static void offer(CommandContext context, boolean offersAutopilot) {
    try (var client = context.client()) {
      new ProductionOffers(context, client).offerAll(offersAutopilot);
    } catch (IOException | RuntimeException e) {
      context.warn("cannot tell what the cluster lacks for production: " + e.getMessage());
    }
  }

  private void offerAll(boolean offersAutopilot) throws IOException {
    var spec = client.get("/swarm", Cluster.getDefaultInstance()).getSpec();
    var acme = spec.getRouting().getAcme();
    if (!acme.getAgreeTerms()) {
      var terms =
          acme.getDirectory().isEmpty()
              ? "Let's Encrypt (https://letsencrypt.org/repository/)"
              : "the CA at " + acme.getDirectory();
      propose(
          "Certificates that browsers trust need your agreement to the terms of " + terms + ".",
          this::agreeToTerms,
          "swarm update --acme-agree-terms --acme-email ADDRESS");
    }
    if (spec.getBackup().getSchedule().isEmpty()) {
      offerBackups();
    }
    if (client.list("/skein/v1/alerts/channels", AlertChannel.getDefaultInstance()).isEmpty()) {
      propose(
          "Alerts need a channel: https://ntfy.sh/TOPIC, a webhook, or"
              + " smtp://USER:PASSWORD@HOST?from=ADDRESS&to=ADDRESS.",
          this::addChannel,
          "alert channel add " + CHANNEL + " - < URL_FILE",
          "alert test");
    }
    if (offersAutopilot
        && !spec.getOrchestration().getAutopilot()
        && client.list("/nodes", Node.getDefaultInstance()).size() > 1) {
      propose(
          "The autopilot spreads replicas again after a failure, and replaces a dead manager.",
          console -> confirms(console, "Switch it on?") && swarmUpdate("--autopilot"),
          "swarm update --autopilot");
    }
    if (spec.getImageRetention() == 0) {
      propose(
          "Each image that a deployment builds stays on two nodes for as long as it has a tag."
              + " Image retention keeps the 10 newest unused tags of each repository, and removes"
              + " older ones. Images that you push yourself stay.",
          console ->
              confirms(console, "Enable image retention?") && swarmUpdate("--image-retention=10"),
          "swarm update --image-retention 10");
    }
    if (!skipped.isEmpty()) {
      context.println("\nBefore production, run these commands:");
      skipped.forEach(context::println);
    }
  }

  private void offerBackups() throws IOException {
    var schedule = "swarm update --backup-schedule @daily --backup-repository ";
    if (repositories().isEmpty()) {
      var isAdded =
          propose(
              "Backups need a repository: s3:HOST/BUCKET, sftp:USER@HOST:PATH, or a directory that"
                  + " all nodes share. Keep its password and keys outside the cluster.",
              this::addRepository,
              "secret create backups-password PASSWORD_FILE",
              "secret create backups-keys KEYS_FILE",
              "volume repository add backups s3:HOST/BUCKET --password-secret backups-password"
                  + " --keys-secret backups-keys",
              schedule + REPOSITORY);
      if (!isAdded) {
        return;
      }
    }
    var name = repositories().stream().findFirst().orElse(REPOSITORY);
    propose(
        "The cluster's state has no backups yet. Volumes need their own: see --backup-schedule"
            + " of \"skein service update\".",
        console ->
            confirms(console, "Back up the state to the repository \"" + name + "\" daily?")
                && swarmUpdate("--backup-schedule=@daily", "--backup-repository=" + name),
        schedule + name);
  }

  private List<String> repositories() throws IOException {
    var all = client.list("/skein/v1/repositories", Repository.getDefaultInstance());
    return all.stream().map(each -> each.getSpec().getName()).sorted().toList();
  }

  /// Repeats the dialog until it succeeds or is skipped.
  ///
  /// @param commands what does the same later, without the program's name
  /// @return whether the dialog succeeded
  private boolean propose(String need, Dialog dialog, String... commands) throws IOException {
    var console = context.terminal() ? System.console() : null;
    if (console != null && console.isTerminal()) {
      context.announce("\n" + need);
      while (true) {
        try {
          if (dialog.hold(console)) {
            return true;
          }
          break;
        } catch (IOException e) {
          var _ = FailureMessages.report(context, e);
        } catch (UsageException | IllegalArgumentException e) {
          context.printError(String.valueOf(e.getMessage()));
        }
      }
    }
    skipped.add("\n  # " + need);
    for (var command : commands) {
      skipped.add("  " + program() + " " + command);
    }
    return false;
  }

  /// The start of a command that reaches this cluster from the user's shell.
  private String program() throws IOException {
    var host = context.host();
    if (host != null && !host.isEmpty()) {
      return "skein --host " + host;
    }
    var name = context.contextName();
    return name.equals(context.contexts().current()) ? "skein" : "skein --context " + name;
  }

  private boolean agreeToTerms(Console console) throws IOException {
    if (!confirms(console, "Do you agree to these terms?")) {
      return false;
    }
    var address = ask(console, "E-mail address for the CA (optional): ");
    return address.isEmpty()
        ? swarmUpdate("--acme-agree-terms")
        : swarmUpdate("--acme-agree-terms", "--acme-email=" + address);
  }

  private boolean swarmUpdate(String... flags) throws IOException {
    run(SwarmCommands.group(), "update", List.of(flags));
    return true;
  }

  private boolean addRepository(Console console) throws IOException {
    var url = ask(console, "Repository (Enter skips): ");
    if (url.isEmpty()) {
      return false;
    }
    var location = RepositoryLocation.parse(url);
    var words = new ArrayList<String>();
    var keys = "";
    if (location instanceof RepositoryLocation.S3) {
      keys =
          "AWS_ACCESS_KEY_ID=%s\nAWS_SECRET_ACCESS_KEY=%s\n"
              .formatted(ask(console, "Access key ID: "), askHidden(console, "Secret key: "));
    } else if (location instanceof RepositoryLocation.Sftp) {
      keys = TextFile.read(askFile(console, "File with a private key for that server only: "));
      words.add("--trust=" + askFile(console, "File with the output of ssh-keyscan for it: "));
    }
    var password = askPassword(console);
    var secrets = new ArrayList<String>();
    try {
      words.add("--password-secret=" + createSecret("password", password, secrets));
      if (!keys.isEmpty()) {
        words.add("--keys-secret=" + createSecret("keys", keys, secrets));
      }
      words.addAll(List.of("--", REPOSITORY, url));
      run(VolumeCommands.group(), "repository add", words);
      return true;
    } catch (IOException e) {
      // The leader keeps the secrets of a repository that it has stored after all.
      for (var secret : secrets) {
        var _ = client.deleteIfPresent("/secrets/" + secret);
      }
      throw e;
    }
  }

  /// Nothing is encrypted with a password before the user has shown that they have it.
  private String askPassword(Console console) throws IOException {
    context.println("Nobody can read the backups without their password. Store this one safely:");
    context.println("  " + generated);
    var typed = askHidden(console, "Paste it, or enter another password: ");
    if (typed.isEmpty()) {
      throw new FailureException("The repository needs a password.");
    }
    if (!typed.equals(generated) && !typed.equals(askHidden(console, "Enter yours again: "))) {
      throw new FailureException("The two passwords differ.");
    }
    return typed;
  }

  /// Not by `secret create`, which would need the value in a file. The name is new, so that no
  /// secret of the user's is touched.
  private String createSecret(String kind, String value, List<String> created) throws IOException {
    var name = REPOSITORY + "-" + kind + "-" + randomHex(3);
    var spec = ConfigSpec.newBuilder().setName(name).setData(ByteString.copyFromUtf8(value));
    var _ = client.post("/secrets/create", spec.build(), Config.getDefaultInstance());
    created.add(name);
    return name;
  }

  private boolean addChannel(Console console) throws IOException {
    var url = askHidden(console, "URL (not shown; Enter skips): ");
    if (url.isEmpty()) {
      return false;
    }
    if (!url.contains("://")) {
      throw new FailureException("The URL must begin with https://, http://, smtp:// or smtps://.");
    }
    run(AlertCommands.group(), "channel add", List.of("--", CHANNEL, url));
    try {
      run(AlertCommands.group(), "test", List.of(CHANNEL));
      return true;
    } catch (IOException e) {
      run(AlertCommands.group(), "channel rm", List.of(CHANNEL));
      throw e;
    }
  }

  /// Runs the command at `path` below a group.
  private void run(Command command, String path, List<String> words) throws IOException {
    if (Subcommand.run(context, command, path, words) != ExitCode.SUCCESS) {
      throw new FailureException("That did not work. Try again, or skip it.");
    }
  }

  private boolean confirms(Console console, String question) throws FailureException {
    var answer = ask(console, question + " [y/N] ");
    if (!answer.matches("(?i)y|yes|n|no|")) {
      throw new FailureException("Answer y or n.");
    }
    return answer.matches("(?i)y|yes");
  }

  private Path askFile(Console console, String question) throws FailureException {
    var answer = ask(console, question);
    if (answer.isEmpty()) {
      throw new FailureException("An SFTP repository needs that file.");
    }
    return answer.startsWith("~/")
        ? Path.of(context.environment().getOrDefault("HOME", "~"), answer.substring(2))
        : Path.of(answer);
  }

  /// The end of the input is an empty answer.
  private String ask(Console console, String question) {
    flush();
    var answer = console.readLine("%s", question);
    return answer == null ? "" : answer.strip();
  }

  private String askHidden(Console console, String question) {
    flush();
    var answer = console.readPassword("%s", question);
    return answer == null ? "" : new String(answer).strip();
  }

  private void flush() {
    context.err().flush();
    context.out().flush();
  }

  @RealTime
  private static String randomHex(int bytes) {
    var random = new byte[bytes];
    new SecureRandom().nextBytes(random);
    return HexFormat.of().formatHex(random);
  }
}
