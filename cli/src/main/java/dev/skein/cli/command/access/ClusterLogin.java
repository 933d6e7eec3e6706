package dev.skein.cli.command.access;

import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.ApiLogin;
import dev.skein.cli.client.ContextStore;
import dev.skein.cli.client.DaemonAddress;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.UsageException;
import dev.skein.common.crypto.Sha256;
import dev.skein.model.access.TokenCredential;
import dev.skein.proto.v1.CreatedToken;
import dev.skein.proto.v1.RedeemCodeRequest;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.security.SecureRandom;
import java.util.Set;
import java.util.regex.Pattern;

/// `skein login --sso` and `skein logout --sso`. Each dashboard has its own context.
public final class ClusterLogin {
  private static final Pattern URL =
      Pattern.compile("(?:https://)?([a-zA-Z0-9.-]+|\\[[0-9a-fA-F:.]+])(:\\d+)?(?:/.*)?");

  private ClusterLogin() {}

  public static int logIn(CommandContext context, Arguments arguments) throws IOException {
    var url = URL.matcher(String.join("", arguments.positional()));
    if (!url.matches() || arguments.has("username") || arguments.has("password")) {
      throw new UsageException("--sso takes only the dashboard's URL: https://HOST[:PORT]");
    }
    var address = url.group(1) + (url.group(2) == null ? ":443" : url.group(2));
    var page = UsageException.unless(() -> DaemonAddress.parse("tcp://" + address));
    var name = "sso-" + address.replaceAll("[\\[\\]]|:443$", "").replace(':', '-');
    var store = context.contexts();
    if (store.exists(name) && store.login(name) == null) {
      throw new IOException("the context " + name + " is not a login: remove it first");
    }
    var verifier = TokenCredential.create("", new SecureRandom()).secret();
    var challenge = Sha256.hex(verifier.getBytes(StandardCharsets.UTF_8));
    var code = LoginCodeReceiver.await(context, address, challenge, !arguments.is("no-open"));
    try (var client = new EngineClient(page, null).with(ApiLogin.ofPage(page, code))) {
      var request = RedeemCodeRequest.newBuilder().setVerifier(verifier).build();
      var made = client.post("/skein/v1/login/redeem", request, CreatedToken.getDefaultInstance());
      store.put(new ContextStore.Context(name, "skein login --sso", page, null));
      store.putToken(name, made.getToken());
    }
    store.choose(name);
    context.println("Logged in. Commands now use the context " + name + ".");
    if (!store.current().equals(name) || ApiLogin.isGiven(context.environment())) {
      context.warn("SKEIN_HOST, SKEIN_CONTEXT or a token's variable is set, and takes precedence");
    }
    return ExitCode.SUCCESS;
  }

  /// Keeps the context if no manager answers, so that the user can try again.
  public static int logOut(CommandContext context, Arguments arguments) throws IOException {
    var store = context.contexts();
    var name = context.contextName();
    var login = store.login(name);
    if (login == null || !arguments.positional().isEmpty()) {
      throw new UsageException("choose a context of a login: skein -c sso-HOST logout --sso");
    }
    try (var client = new EngineClient(store.get(name).endpoint(), null).with(login)) {
      var _ = ApiException.unless(Set.of(401), () -> client.delete("/skein/v1/login"));
    }
    store.remove(name);
    context.println("Logged out, and removed the context " + name + ".");
    return ExitCode.SUCCESS;
  }
}
