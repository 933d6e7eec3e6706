package dev.skein.cli.command.system;

import com.google.gson.JsonObject;
import dev.skein.cli.client.ClientSystem;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.UnreachableException;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.InspectPrinter;
import dev.skein.cli.framework.PrettyFields;
import dev.skein.model.cluster.ReleaseInfo;
import java.io.IOException;

/// `skein version`
public final class VersionCommand {
  /// The newest version of Docker's API that this client supports.
  private static final String API_VERSION = "1.47";

  private VersionCommand() {}

  /// This program's version.
  public static String version() {
    try {
      return ReleaseInfo.in(ReleaseInfo.home()).version();
    } catch (IOException e) {
      return "unknown";
    }
  }

  public static Leaf leaf() {
    return Leaf.of("[OPTIONS]", "Show the client and daemon versions.")
        .flags(InspectPrinter.FORMAT_ONE)
        .examples("skein version", "skein version --format '{{.Server.Version}}'")
        .readOnly()
        .does(VersionCommand::run);
  }

  private static int run(CommandContext context, Arguments arguments) throws IOException {
    JsonObject versions = new JsonObject();
    JsonObject own = Json.make(versions, "Client");
    own.addProperty("Version", version());
    own.addProperty("ApiVersion", API_VERSION);
    own.addProperty("JavaVersion", System.getProperty("java.version"));
    own.addProperty("Os", ClientSystem.os());
    own.addProperty("Arch", ClientSystem.withImageNames(System.getProperty("os.arch")));
    UnreachableException unreachable = null;
    try (EngineClient client = context.client()) {
      versions.add("Server", client.object("/version"));
    } catch (UnreachableException e) {
      unreachable = e;
    }
    context.out().print(InspectPrinter.text(arguments, versions, words(versions)));
    if (unreachable != null) {
      context.out().flush();
      throw unreachable;
    }
    return ExitCode.SUCCESS;
  }

  private static String words(JsonObject versions) {
    PrettyFields sheet = new PrettyFields();
    sheet.heading("Client");
    sheet.inner("Version", version());
    sheet.inner("API version", API_VERSION);
    sheet.inner("Java version", Json.text(versions, "Client.JavaVersion"));
    sheet.inner("OS/Arch", ClientSystem.os() + "/" + Json.text(versions, "Client.Arch"));
    if (versions.has("Server")) {
      sheet.heading("Server");
      sheet.inner("Version", Json.text(versions, "Server.Version"));
      sheet.inner(
          "API version",
          Json.text(versions, "Server.ApiVersion")
              + " (minimum version "
              + Json.text(versions, "Server.MinAPIVersion")
              + ")");
      sheet.innerIf("Git commit", Json.text(versions, "Server.GitCommit"));
      sheet.inner(
          "OS/Arch", Json.text(versions, "Server.Os") + "/" + Json.text(versions, "Server.Arch"));
    }
    return sheet.toString();
  }
}
