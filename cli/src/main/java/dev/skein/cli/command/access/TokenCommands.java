package dev.skein.cli.command.access;

import com.google.protobuf.Empty;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.format.HumanUnits;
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
import dev.skein.cli.framework.ListingFlags;
import dev.skein.common.text.LetterCase;
import dev.skein.common.time.GoDuration;
import dev.skein.common.time.Times;
import dev.skein.model.access.TokenCredential;
import dev.skein.proto.v1.CreateTokenRequest;
import dev.skein.proto.v1.CreatedToken;
import dev.skein.proto.v1.Token;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;

/// `skein token …`
public final class TokenCommands {
  private static final String PATH = "/skein/v1/tokens";

  private TokenCommands() {}

  public static Group group() {
    return new Group(
        "Manage API tokens and browser sessions",
        new Entry("create", "Create a token for a user", TokenCommands::create),
        Entry.ls("List tokens and sessions", TokenCommands::ls),
        new Entry("confirm", "Confirm tokens after a restore", TokenCommands::confirm),
        Entry.rm("Revoke tokens and sessions", TokenCommands::rm));
  }

  private static Leaf create() {
    return Leaf.of(
            "[OPTIONS] USER",
            "Create and print an API token for a user. The token is shown only once,"
                + " because the managers store only its hash.")
        .flags(
            Flag.of("expires", "duration", "Token lifetime, or 'never'", TokenCommands::lifetime)
                .byDefault("90d"),
            Flag.string("description", "string", "Token description"))
        .naming(UserCommands.NAMING)
        .examples(
            "skein token create alice",
            "skein token create ci --expires 365d --description pipeline")
        .calls(TokenCommands::issue);
  }

  /// Reads the value of `--expires`; zero for `never`.
  public static Duration lifetime(String text) {
    if (text.equals("never")) {
      return Duration.ZERO;
    }
    var lifetime = Duration.ofNanos(GoDuration.parseWithDays(text));
    if (lifetime.isZero()) {
      throw new IllegalArgumentException("use a time above 0, such as 90d, or 'never'");
    }
    return lifetime;
  }

  private static int issue(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var request =
        CreateTokenRequest.newBuilder()
            .setUser(arguments.name(0))
            .setDescription(arguments.text("description", ""));
    var lifetime = arguments.get("expires", Duration.class);
    if (lifetime != null) {
      request.setLifetime(Times.proto(lifetime));
    }
    var created = client.post(PATH, request.build(), CreatedToken.getDefaultInstance());
    context.println(created.getToken());
    return ExitCode.SUCCESS;
  }

  private static Leaf ls() {
    return Leaf.of("[OPTIONS]", "List API tokens, dashboard login links and browser sessions.")
        .flags(ListingFlags.FORMAT, ListingFlags.QUIET)
        .examples("skein token ls", "skein token ls --format '{{.User}} {{.ExpiresAt}}'")
        .readOnly()
        .calls(TokenCommands::list);
  }

  private static int list(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    return ListingFlags.print(context, arguments, listing(client, context.now()));
  }

  private static Listing<Token> listing(EngineClient client, Instant now) throws IOException {
    var listing =
        new Listing<Token>("ID")
            .column("ID", Token::getId)
            .column("User", Token::getUser)
            .optionalColumn("Person", token -> token.getPerson().getName())
            .column("Kind", token -> HumanUnits.word(token.getKind()))
            .column("CreatedAt", "CREATED", token -> HumanUnits.ago(token.getCreatedAt(), now))
            .column("Expires", token -> expiry(token, now))
            .field(
                "ExpiresAt",
                token -> token.hasExpiresAt() ? Times.instant(token.getExpiresAt()).toString() : "")
            .column("Description", Token::getDescription)
            .optionalColumn("Status", TokenCommands::status);
    client.each(PATH, Token.getDefaultInstance(), listing::add);
    return listing.sortBy("User");
  }

  private static String status(Token token) {
    if (!token.getUnconfirmed()) {
      return "";
    }
    return token.getSuspended() ? "unconfirmed, refused" : "unconfirmed";
  }

  /// Shows who has access to a cluster that has returned to an earlier state.
  public static void printRestored(CommandContext context, EngineClient client) {
    try {
      var users = UserCommands.listing(context, client, UserCommands.PATH);
      var tokens = listing(client, context.now());
      if (!users.render(null, true).isEmpty()) {
        context.println("Check the users, because this state may lack the latest changes:\n");
        context.println(users.render(null, false));
      }
      if (!tokens.render(null, true).isEmpty()) {
        context.println("Check the tokens, because a later state may have revoked them:\n");
        context.println(tokens.render(null, false));
        context.println("Decide about each with 'skein token rm' or 'skein token confirm'.\n");
      }
    } catch (IOException e) {
      context.warn("revoked tokens may work again, and can't be listed: " + e.getMessage());
    }
  }

  private static String expiry(Token token, Instant now) {
    if (!token.hasExpiresAt()) {
      return "never";
    }
    var end = Times.instant(token.getExpiresAt());
    return LetterCase.lower(
        end.isAfter(now)
            ? "in " + HumanUnits.words(now, end)
            : "expired " + HumanUnits.ago(end, now));
  }

  private static Leaf confirm() {
    return Leaf.of(
            "TOKEN [TOKEN...]",
            "Accept tokens again after a restore or a forced quorum. Until then Skein refuses them,"
                + " because they may have been revoked in a later state.")
        .naming(new Naming(PATH, "ID"))
        .examples("skein token confirm 3k9x0c2v7b1n5m8q4w6e2r0t1")
        .calls(
            ForEachArgument.calling((context, _, client, ref) -> {
              var target = RequestTarget.of(PATH, id(ref)).path("/confirm");
              client.post(target, null, Empty.getDefaultInstance());
              context.println(id(ref));
            }));
  }

  /// The secret must reach neither an error nor the audit log.
  private static String id(String ref) throws IOException {
    return ForEachArgument.requireName(
        ref.contains(TokenCredential.PREFIX) ? ref.split("_", -1)[1] : ref);
  }

  private static Leaf rm() {
    return Leaf.of(
            "TOKEN [TOKEN...]",
            "Revoke tokens, login links or sessions, by ID or token value. This"
                + " immediately closes their open streams and any sessions created with the"
                + " tokens.")
        .naming(new Naming(PATH, "ID"))
        .examples("skein token rm 3k9x0c2v7b1n5m8q4w6e2r0t1")
        .calls(
            ForEachArgument.calling((context, _, client, ref) -> {
              client.delete(RequestTarget.of(PATH, id(ref)).toString());
              context.println(id(ref));
            }));
  }
}
