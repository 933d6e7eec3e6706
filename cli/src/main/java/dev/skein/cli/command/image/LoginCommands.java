package dev.skein.cli.command.image;

import com.google.gson.JsonObject;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RegistryLoginStore;
import dev.skein.cli.command.access.ClusterLogin;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.UsageException;
import dev.skein.common.file.TextFile;
import dev.skein.common.text.UserText;
import dev.skein.model.image.ImageName;
import java.io.Console;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Optional;

/// `skein login` and `skein logout`
public final class LoginCommands {
  private static final int PASSWORD_BYTES_MAX = 8 << 10;

  private LoginCommands() {}

  public static Leaf login() {
    return Leaf.of(
            "[OPTIONS] [SERVER]",
            "Log in to a registry (Docker Hub by default). The credentials are shared"
                + " with the Docker CLI; pass them to a service with --with-registry-auth."
                + " With --sso, log in to a cluster through your browser, giving its dashboard"
                + " URL as SERVER.")
        .flags(
            Flag.string("username", 'u', "string", "Username"),
            Flag.string("password", 'p', "string", "Password or access token"),
            Flag.bool("password-stdin", "Read the password from standard input"),
            Flag.bool("sso", "Log in to a cluster with single sign-on"),
            Flag.bool(
                "no-open", "With --sso, prompt for the login code instead of opening a browser"))
        .examples(
            "skein login",
            "skein login -u deploy --password-stdin ghcr.io < token.txt",
            "skein login --sso https://skein.example.com")
        .does((context, arguments) -> {
          if (arguments.is("sso")) {
            return ClusterLogin.logIn(context, arguments);
          }
          try (EngineClient client = context.client()) {
            return logIn(context, arguments, client);
          }
        });
  }

  private static String host(Arguments arguments) {
    return ImageName.hostOf(
        arguments.positional().isEmpty() ? "" : UserText.pasted(arguments.argument(0)));
  }

  private static int logIn(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    if (arguments.is("password-stdin")
        && (arguments.has("password") || !arguments.has("username"))) {
      throw new UsageException(
          "--password-stdin needs --username, and does not go with --password");
    }
    RegistryLoginStore store = new RegistryLoginStore(context.environment());
    String user =
        arguments.has("username")
            ? arguments.text("username")
            : console(context).readLine("Username: ");
    String password = password(context, arguments);
    if (user == null || user.isEmpty() || password.isEmpty()) {
      throw new UsageException("neither the user's name nor the password may be empty");
    }
    JsonObject login = new JsonObject();
    login.addProperty("username", user);
    login.addProperty("password", password);
    login.addProperty("serveraddress", host(arguments));
    client.post("/auth", login);
    store
        .put(host(arguments), user, password)
        .ifPresent(file ->
            context.err().println("WARNING: the password is stored unencrypted in " + file));
    context.println("Login Succeeded");
    return ExitCode.SUCCESS;
  }

  private static String password(CommandContext context, Arguments arguments) throws IOException {
    String given = arguments.text("password");
    if (given != null) {
      context.err().println("WARNING: other users can see --password; use --password-stdin");
      return given;
    }
    if (arguments.is("password-stdin")) {
      byte[] bytes = System.in.readNBytes(PASSWORD_BYTES_MAX + 1);
      if (bytes.length > PASSWORD_BYTES_MAX) {
        throw new UsageException("the password is longer than " + PASSWORD_BYTES_MAX + " bytes");
      }
      return new String(TextFile.unmarked(bytes), StandardCharsets.UTF_8)
          .replaceFirst("\r?\n$", "");
    }
    char[] typed = console(context).readPassword("Password: ");
    return typed == null ? "" : new String(typed);
  }

  private static Console console(CommandContext context) {
    return Optional.ofNullable(System.console())
        .filter(console -> context.terminal() && console.isTerminal())
        .orElseThrow(() ->
            new UsageException(
                "there is no terminal to ask on: give --username and --password-stdin"));
  }

  public static Leaf logout() {
    return Leaf.of(
            "[OPTIONS] [SERVER]",
            "Log out from a registry (Docker Hub by default). Services keep their stored"
                + " credentials.")
        .flags(Flag.bool("sso", "Revoke the cluster login of the current context instead"))
        .examples("skein logout ghcr.io", "skein logout --sso")
        .does((context, arguments) -> {
          if (arguments.is("sso")) {
            return ClusterLogin.logOut(context, arguments);
          }
          RegistryLoginStore store = new RegistryLoginStore(context.environment());
          String host = host(arguments);
          if (store.get(host).isEmpty()) {
            context.println("Not logged in to " + host);
          } else {
            store.remove(host);
            context.println("Removing login credentials for " + host);
          }
          return ExitCode.SUCCESS;
        });
  }
}
