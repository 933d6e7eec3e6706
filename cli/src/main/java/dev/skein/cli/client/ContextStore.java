package dev.skein.cli.client;

import dev.skein.common.file.AtomicFile;
import dev.skein.common.file.TextFile;
import dev.skein.common.text.UserText;
import dev.skein.host.file.FileTree;
import dev.skein.model.access.ApiToken;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The user's contexts: names for daemons. Each is a directory with the files `host` and
/// `description`, and with copies of its TLS files or a `token`, or with the [KnownManagers] in
/// `managers`. The file `current` names the chosen one.
public final class ContextStore {

  /// The context that stands for `SKEIN_HOST`, the local cluster or the user's own daemon.
  public static final String DEFAULT = "default";

  /// The variable that names a context.
  public static final String VARIABLE = "SKEIN_CONTEXT";

  private static final List<String> TLS_FILES = List.of("ca.pem", "cert.pem", "key.pem");

  private final Map<String, String> environment;
  private final Path root;

  /// A context.
  ///
  /// @param tls null without TLS
  public record Context(
      String name, String description, DaemonAddress endpoint, @Nullable TlsFiles tls) {}

  public ContextStore(Map<String, String> environment) {
    this.environment = environment;
    String config = environment.getOrDefault("XDG_CONFIG_HOME", "");
    root =
        config.startsWith("/")
            ? Path.of(config, "skein")
            : Path.of("/", environment.getOrDefault("HOME", ""), ".config", "skein");
  }

  /// The name of the context that applies without options.
  public String current() throws IOException {
    if (DaemonAddress.isGiven(null, environment)) {
      return DEFAULT;
    }
    String named = UserText.pasted(environment.getOrDefault(VARIABLE, ""));
    return named.isEmpty() ? chosen() : named;
  }

  /// The name that [#choose] has stored.
  public String chosen() throws IOException {
    String name = text(root.resolve("current"));
    return name.isEmpty() ? DEFAULT : name;
  }

  /// Makes a context, which must exist, the one for later commands.
  public void choose(String name) throws IOException {
    if (name.equals(DEFAULT)) {
      Files.deleteIfExists(root.resolve("current"));
    } else {
      write(root.resolve("current"), line(get(name).name()));
    }
  }

  /// The names of the stored contexts, sorted.
  public List<String> names() {
    List<String> names = new ArrayList<>();
    String[] all = root.resolve("contexts").toFile().list();
    for (String name : all == null ? new String[0] : all) {
      if (exists(name)) {
        names.add(name);
      }
    }
    names.sort(null);
    return names;
  }

  private static boolean isValid(String name) {
    return name.matches("[a-zA-Z0-9][a-zA-Z0-9_.+-]{0,99}") && !name.equals(DEFAULT);
  }

  public static void requireValid(String name) throws IOException {
    if (!isValid(name)) {
      throw new IOException(
          "a context can't be named \"%s\": use up to 100 letters, digits and _.+- but not \"default\""
              .formatted(name));
    }
  }

  public boolean exists(String name) {
    return isValid(name) && Files.exists(directory(name).resolve("host"));
  }

  private Path directory(String name) {
    return root.resolve("contexts").resolve(name);
  }

  private Path existing(String name) throws IOException {
    if (!exists(name)) {
      throw new IOException(
          name.equals(DEFAULT)
              ? "the context \"default\" can't be changed or removed"
              : "no context \"" + name + "\"; see: skein context ls");
    }
    return directory(name);
  }

  /// A stored context.
  public Context get(String name) throws IOException {
    Path own = existing(name);
    try {
      return new Context(
          name,
          text(own.resolve("description")),
          DaemonAddress.parse(text(own.resolve("host"))),
          Files.exists(own.resolve("key.pem"))
              ? new TlsFiles(own.resolve("ca.pem"), own.resolve("cert.pem"), own.resolve("key.pem"))
              : null);
    } catch (IllegalArgumentException e) {
      throw new IOException(own.resolve("host") + ": " + e.getMessage(), e);
    }
  }

  /// Creates or replaces a context.
  public void put(Context context) throws IOException {
    requireValid(context.name());
    Path own = directory(context.name());
    TlsFiles tls = context.tls();
    if (tls == null) {
      for (String file : TLS_FILES) {
        Files.deleteIfExists(own.resolve(file));
      }
    } else {
      List<byte[]> contents = new ArrayList<>();
      for (Path source : List.of(tls.ca(), tls.cert(), tls.key())) {
        contents.add(TextFile.bytes(source, TextFile.BYTES_MAX));
      }
      for (String file : TLS_FILES) {
        write(own.resolve(file), contents.removeFirst());
      }
    }
    write(own.resolve("description"), line(context.description()));
    // Last, because it makes the context exist.
    write(own.resolve("host"), line(context.endpoint().toString()));
  }

  /// Stores the token of `skein login --sso` in a context.
  public void putToken(String name, String token) throws IOException {
    write(existing(name).resolve("token"), line(token));
  }

  /// The login of a context; null without one, or if the context now uses other credentials.
  public @Nullable ApiLogin login(String name) throws IOException {
    Context own = exists(name) && Files.exists(directory(name).resolve("token")) ? get(name) : null;
    return own != null && own.endpoint() instanceof DaemonAddress.Tcp && own.tls() == null
        ? ApiLogin.ofPage(own.endpoint(), ApiToken.parse(text(directory(name).resolve("token"))))
        : null;
  }

  /// Nothing is known if the file is missing or damaged.
  KnownManagers managers(String name) {
    try {
      return KnownManagers.parse(text(directory(name).resolve("managers")));
    } catch (IOException damaged) {
      return KnownManagers.parse("");
    }
  }

  Instant managersStoredAt(String name) {
    return Instant.ofEpochMilli(directory(name).resolve("managers").toFile().lastModified());
  }

  void putManagers(String name, KnownManagers known) throws IOException {
    write(existing(name).resolve("managers"), line(known.text()));
  }

  public void remove(String name) throws IOException {
    Path own = existing(name);
    if (chosen().equals(name)) {
      choose(DEFAULT);
    }
    FileTree.deleteOwn(own);
  }

  private static String text(Path file) throws IOException {
    return Files.exists(file) ? TextFile.read(file).strip() : "";
  }

  private static byte[] line(String text) {
    return (text + "\n").getBytes(StandardCharsets.UTF_8);
  }

  private static void write(Path file, byte[] content) throws IOException {
    AtomicFile.writePrivate(file, ".", content);
  }
}
