package dev.skein.cli.command.context;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.client.ContextStore;
import dev.skein.cli.client.ContextStore.Context;
import dev.skein.cli.client.DaemonAddress;
import dev.skein.cli.client.TlsFiles;
import dev.skein.cli.format.Json;
import dev.skein.cli.format.Listing;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Entry;
import dev.skein.cli.framework.Command.Group;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Command.Naming;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ForEachArgument;
import dev.skein.cli.framework.InspectPrinter;
import dev.skein.cli.framework.ListingFlags;
import dev.skein.cli.framework.UsageException;
import dev.skein.cli.value.KeyValue;
import dev.skein.common.crypto.PemKeyReader;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// `skein context …`
public final class ContextCommands {

  private static final List<Flag> SETTINGS =
      List.of(
          Flag.string("description", "string", "Context description"),
          Flag.string("host", 'H', "string", "Daemon address: ssh://USER@HOST or unix:///PATH"),
          Flag.list(
              "docker", "key=value", "Daemon address and TLS files: host=…,ca=…,cert=…,key=…"));

  private static final List<String> KEYS =
      List.of("host", "ca", "cert", "key", "from", "skip-tls-verify");

  private ContextCommands() {}

  public static Group group() {
    return new Group(
        "Manage contexts (saved connections to clusters)",
        new Entry("create", "Create a context", ContextCommands::create),
        Entry.ls("List contexts", ContextCommands::list),
        new Entry("use", "Set the current context", ContextCommands::use),
        new Entry("show", "Print the name of the current context", ContextCommands::show),
        new Entry("inspect", "Show detailed information on contexts", ContextCommands::inspect),
        new Entry("update", "Update a context", ContextCommands::update),
        Entry.rm("Remove contexts", ContextCommands::remove));
  }

  private static Leaf create() {
    return Leaf.of("[OPTIONS] CONTEXT", "Create a context. TLS files are copied into the context.")
        .flags(SETTINGS)
        .flags(Flag.string("from", "context", "Copy this context (default the current one)"))
        .examples(
            "skein context create prod --host ssh://root@10.0.0.5",
            "skein context create prod --docker"
                + " host=tcp://10.0.0.5,ca=ca.pem,cert=cert.pem,key=key.pem")
        .does((context, arguments) -> {
          String name = arguments.argument(0);
          if (context.contexts().exists(name)) {
            throw new FailureException("context \"" + name + "\" already exists");
          }
          return save(context, arguments, arguments.text("from"), "");
        });
  }

  private static Leaf update() {
    return Leaf.of(
            "[OPTIONS] CONTEXT",
            "Update a context. Changing the daemon address also replaces the TLS files.")
        .flags(SETTINGS)
        .naming(Naming.CONTEXTS)
        .examples("skein context update prod --host ssh://root@10.0.0.6")
        .does((context, arguments) -> {
          Context old = context.contexts().get(arguments.argument(0));
          return save(context, arguments, old.name(), old.description());
        });
  }

  /// @param source the context whose daemon applies if none is given; null for the current one
  private static int save(
      CommandContext context, Arguments arguments, @Nullable String source, String description)
      throws IOException {
    Map<String, String> given = settings(arguments);
    DaemonAddress endpoint;
    TlsFiles tls;
    if (given.containsKey("host")) {
      endpoint = UsageException.unless(() -> DaemonAddress.parse(given.getOrDefault("host", "")));
      tls = tls(given, endpoint);
    } else {
      String from = given.getOrDefault("from", source == null ? context.contextName() : source);
      Context copied = get(context, from);
      endpoint = copied.endpoint();
      tls = hasTls(given) ? tls(given, endpoint) : copied.tls();
    }
    if (endpoint instanceof DaemonAddress.Unix(String path)) {
      endpoint = DaemonAddress.unix(Path.of(path).toAbsolutePath());
    }
    String name = arguments.argument(0);
    context
        .contexts()
        .put(new Context(name, arguments.text("description", description), endpoint, tls));
    context.println(name);
    return ExitCode.SUCCESS;
  }

  private static Map<String, String> settings(Arguments arguments) {
    Map<String, String> given = new HashMap<>();
    for (String option : arguments.texts("docker")) {
      for (String field : option.split(",", -1)) {
        KeyValue pair = UsageException.unless(() -> KeyValue.parse(field));
        if (!KEYS.contains(pair.key())) {
          throw new UsageException("--docker takes the keys " + String.join(", ", KEYS));
        }
        given.put(pair.key(), pair.value());
      }
    }
    if (!given.getOrDefault("skip-tls-verify", "false").equals("false")) {
      throw new UsageException(
          "skip-tls-verify is not supported: give the daemon's authority as ca");
    }
    for (String key : List.of("host", "from")) {
      if (arguments.has(key) && given.put(key, arguments.text(key, "")) != null) {
        throw new UsageException(key + " is given twice");
      }
    }
    if (given.containsKey("host") && given.containsKey("from")) {
      throw new UsageException("give either a host or a context to copy");
    }
    return given;
  }

  private static boolean hasTls(Map<String, String> given) {
    return given.containsKey("ca") || given.containsKey("cert") || given.containsKey("key");
  }

  private static @Nullable TlsFiles tls(Map<String, String> given, DaemonAddress endpoint)
      throws IOException {
    if (!hasTls(given)) {
      return null;
    }
    if (!(endpoint instanceof DaemonAddress.Tcp)
        || !given.keySet().containsAll(Set.of("ca", "cert", "key"))) {
      throw new UsageException("TLS needs a tcp:// host, and all of ca, cert and key");
    }
    TlsFiles files =
        new TlsFiles(
            Path.of(given.get("ca")), Path.of(given.get("cert")), Path.of(given.get("key")));
    // Refuse wrong files while the user knows which were given.
    var _ = PemKeyReader.certificates(files.ca());
    var _ = PemKeyReader.certificates(files.cert());
    var _ = PemKeyReader.privateKey(files.key());
    return files;
  }

  private static Context get(CommandContext context, String name) throws IOException {
    if (!name.equals(ContextStore.DEFAULT)) {
      return context.contexts().get(name);
    }
    try {
      return context.defaultContext();
    } catch (UsageException e) {
      throw new FailureException(String.valueOf(e.getMessage()));
    }
  }

  private record Row(String name, String description, String host, String error) {}

  private static Leaf list() {
    return Leaf.of("[OPTIONS]", "List contexts. An asterisk marks the current context.")
        .flags(
            Flag.string("format", "string", "Output format: 'json' or a Go template"),
            Flag.bool("quiet", 'q', "Print only names"))
        .examples("skein context ls")
        .does((context, arguments) -> {
          String current = context.contextName();
          List<String> names = new ArrayList<>(context.contexts().names());
          names.addFirst(ContextStore.DEFAULT);
          if (!names.contains(current)) {
            names.add(current);
          }
          Listing<Row> listing =
              new Listing<Row>(
                      "{{.Name}}{{if eq .Current true}} *{{end}}\t{{.Description}}"
                          + "\t{{.DockerEndpoint}}\t{{.Error}}",
                      "Name")
                  .field("Name", Row::name)
                  .field("Current", "", row -> row.name.equals(current))
                  .field("Description", Row::description)
                  .field("DockerEndpoint", "DOCKER ENDPOINT", Row::host)
                  .field("Error", Row::error)
                  .addAll(names.stream().map(name -> row(context, name)).toList());
          return ListingFlags.print(context, arguments, listing);
        });
  }

  private static Row row(CommandContext context, String name) {
    try {
      Context found = get(context, name);
      return new Row(name, found.description(), found.endpoint().toString(), "");
    } catch (IOException e) {
      return new Row(name, "", "", String.valueOf(e.getMessage()));
    }
  }

  private static Leaf use() {
    return Leaf.of("CONTEXT", "Set the current context. Use 'default' to unset it.")
        .naming(Naming.CONTEXTS)
        .examples("skein context use prod", "skein context use default")
        .does((context, arguments) -> {
          String name = arguments.argument(0);
          context.contexts().choose(name);
          context.println(name);
          if (!context.contexts().current().equals(name)) {
            context.warn("SKEIN_HOST or SKEIN_CONTEXT is set, and takes precedence");
          }
          return ExitCode.SUCCESS;
        });
  }

  private static Leaf show() {
    return Leaf.of("", "Print the name of the current context.")
        .examples("skein context show")
        .does((context, arguments) -> {
          context.println(context.contextName());
          return ExitCode.SUCCESS;
        });
  }

  private static Leaf inspect() {
    return Leaf.of(
            "[OPTIONS] [CONTEXT...]",
            "Show detailed information on the given contexts, or the current context.")
        .flags(InspectPrinter.FORMAT)
        .naming(Naming.CONTEXTS)
        .examples("skein context inspect --format '{{.Endpoints.docker.Host}}' prod")
        .does((context, arguments) -> {
          List<String> names = arguments.positional();
          JsonArray found = new JsonArray();
          int code =
              ForEachArgument.run(
                  context,
                  names.isEmpty() ? List.of(context.contextName()) : names,
                  name -> found.add(view(get(context, name))));
          if (arguments.text("format", "").isEmpty()) {
            context.println(Json.writeIndented(found));
          } else {
            found.forEach(each ->
                context.out().print(InspectPrinter.text(arguments, each.getAsJsonObject(), "")));
          }
          return code;
        });
  }

  /// In the shape of Docker's client.
  private static JsonObject view(Context context) {
    JsonObject view = holding("Name", Json.of(context.name()));
    view.add("Metadata", holding("Description", Json.of(context.description())));
    view.add(
        "Endpoints", holding("docker", holding("Host", Json.of(context.endpoint().toString()))));
    view.add(
        "TLSMaterial",
        context.tls() == null
            ? new JsonObject()
            : holding("docker", Json.strings(List.of("ca.pem", "cert.pem", "key.pem"))));
    return view;
  }

  private static JsonObject holding(String name, JsonElement value) {
    JsonObject object = new JsonObject();
    object.add(name, value);
    return object;
  }

  private static Leaf remove() {
    return Leaf.of("[OPTIONS] CONTEXT [CONTEXT...]", "Remove contexts with their TLS files.")
        .flags(Flag.bool("force", 'f', "Allow removing the current context"))
        .naming(Naming.CONTEXTS)
        .examples("skein context rm staging")
        .does((context, arguments) ->
            ForEachArgument.run(
                context,
                arguments.positional(),
                name -> {
                  ContextStore store = context.contexts();
                  if (!arguments.is("force")
                      && store.exists(name)
                      && name.equals(context.contextName())) {
                    throw new FailureException(
                        "context \"" + name + "\" is in use: choose another, or give --force");
                  }
                  store.remove(name);
                  context.println(name);
                }));
  }
}
