package dev.skein.worker.image.registry;

import dev.skein.common.crypto.PemKeyReader;
import dev.skein.common.crypto.SystemAuthorities;
import dev.skein.common.file.TextFile;
import dev.skein.model.image.ImageName;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.tomlj.Toml;
import org.tomlj.TomlArray;
import org.tomlj.TomlInvalidTypeException;
import org.tomlj.TomlTable;

/// A registry's directory in `certs.d`, as containerd's `docs/hosts.md` describes it: with a
/// `hosts.toml`, or with Docker's certificate files.
///
/// @param bundle the file with the authorities that the node trusts; it need not exist
record CertsDirectory(Path directory, Path bundle, ImageName image) {
  private static final Logger LOG = LoggerFactory.getLogger(CertsDirectory.class);
  private static final List<String> CAPABILITIES = List.of("pull", "resolve", "push", "referrers");
  private static final Set<String> KEYS =
      Set.of(
          "server",
          "host",
          "capabilities",
          "ca",
          "client",
          "skip_verify",
          "header",
          "override_path");

  /// Returns the hosts to ask for an image, in order.
  ///
  /// @param roots the `certs.d` directories
  /// @throws IOException naming the file that is wrong
  static List<RegistryHost> hosts(List<Path> roots, Path bundle, ImageName image)
      throws IOException {
    for (var name :
        List.of(image.host().replaceFirst(":(\\d+)$", "_$1_"), image.host(), "_default")) {
      for (var root : roots) {
        if (Files.isDirectory(root.resolve(name))) {
          return new CertsDirectory(root.resolve(name), bundle, image).read();
        }
      }
    }
    try {
      return List.of(new CertsDirectory(Path.of(""), bundle, image).own(List.of(), List.of()));
    } catch (GeneralSecurityException e) {
      throw new IOException("the trusted authorities can't be loaded: " + e.getMessage(), e);
    }
  }

  private List<RegistryHost> read() throws IOException {
    var file = directory.resolve("hosts.toml");
    try {
      return Files.exists(file) ? configured(file) : List.of(byCertificates());
    } catch (IOException
        | GeneralSecurityException
        | IllegalArgumentException
        | TomlInvalidTypeException e) {
      throw new IOException(
          "%s can't be used: %s".formatted(Files.exists(file) ? file : directory, e.getMessage()),
          e);
    }
  }

  private RegistryHost byCertificates() throws IOException, GeneralSecurityException {
    try (var files = Files.list(directory)) {
      var names = files.map(file -> file.getFileName().toString()).sorted().toList();
      var client =
          names.stream()
              .filter(name -> name.endsWith(".cert"))
              .flatMap(name -> Stream.of(name, name.replaceFirst("cert$", "key")))
              .toList();
      return own(names.stream().filter(name -> name.endsWith(".crt")).toList(), client);
    }
  }

  /// Returns the registry itself. With certificates, even a local registry speaks HTTPS.
  private RegistryHost own(List<String> authorities, List<String> client)
      throws IOException, GeneralSecurityException {
    var usual = authorities.isEmpty() && client.isEmpty();
    var api =
        api(usual ? image.endpoint() : image.endpoint().replace("http://", "https://"), false);
    return new RegistryHost(
        api, false, CAPABILITIES, Map.of(), tls(api, authorities, client, true), true);
  }

  private List<RegistryHost> configured(Path file) throws IOException, GeneralSecurityException {
    var toml = Toml.parse(TextFile.read(file));
    if (toml.hasErrors()) {
      throw new IOException("it is not TOML at " + toml.errors().getFirst().position());
    }
    var hosts = new ArrayList<RegistryHost>();
    var server = toml.getString("server", image::endpoint);
    var mirrors = toml.getTableOrEmpty("host");
    for (var address : mirrors.keySet()) {
      var mirror = !ImageName.hostOf(address).equals(image.host());
      hosts.add(host(address, mirror, mirrors.getTableOrEmpty(List.of(address))));
    }
    // The server of `_default` stands in for all registries, and gets the login of none.
    hosts.add(
        host(
            server,
            directory.endsWith("_default") && !ImageName.hostOf(server).equals(image.host()),
            toml));
    return hosts;
  }

  private RegistryHost host(String address, boolean mirror, TomlTable table)
      throws IOException, GeneralSecurityException {
    table.keySet().stream()
        .filter(key -> !KEYS.contains(key))
        .forEach(key -> LOG.warn("{}/hosts.toml: {} has no effect", directory, key));
    var capabilities = texts(table.get("capabilities"));
    if (!CAPABILITIES.containsAll(capabilities)) {
      throw new IOException("the capabilities " + capabilities + " are not among " + CAPABILITIES);
    }
    var headers = new HashMap<String, String>();
    table
        .getTableOrEmpty("header")
        .toMap()
        .forEach((name, value) -> headers.put(name, String.join(", ", texts(value))));
    var verified = !table.getBoolean("skip_verify", () -> false);
    var api = api(address, table.getBoolean("override_path", () -> false));
    return new RegistryHost(
        api,
        mirror,
        capabilities.isEmpty() ? CAPABILITIES : capabilities,
        headers,
        tls(api, texts(table.get("ca")), texts(table.get("client")), verified),
        verified);
  }

  private static URI api(String address, boolean wholePath) {
    var url = (address.contains("://") ? address : "https://" + address).replaceFirst("/+$", "");
    var api = URI.create(wholePath || url.endsWith("/v2") ? url : url + "/v2");
    if (!url.matches("https?://[^/@]+(/.*)?")) {
      throw new IllegalArgumentException("a host must be like https://HOST:PORT");
    }
    return api;
  }

  /// Returns the value if it is a text, or else all texts in its nested arrays.
  private static List<String> texts(@Nullable Object value) {
    return switch (value) {
      case null -> List.of();
      case String text -> text.isEmpty() ? List.of() : List.of(text);
      case TomlArray array ->
          array.toList().stream().flatMap(each -> texts(each).stream()).toList();
      default -> throw new IllegalArgumentException(value + " is no text");
    };
  }

  /// @param client the files of a certificate and of its key, one file with both, or none
  private @Nullable SSLContext tls(
      URI api, List<String> authorities, List<String> client, boolean verified)
      throws IOException, GeneralSecurityException {
    if (api.getScheme().equals("http") && authorities.isEmpty() && client.isEmpty() && verified) {
      return null;
    }
    if (client.size() > 2) {
      throw new IOException("a host may have only one client certificate");
    }
    var tls = SslContextBuilder.forClient().sslProvider(SslProvider.JDK);
    if (verified) {
      tls.trustManager(trusted(authorities));
    } else {
      tls.trustManager(InsecureTrustManagerFactory.INSTANCE);
    }
    if (!client.isEmpty()) {
      tls.keyManager(
          PemKeyReader.privateKey(directory.resolve(client.getLast())),
          PemKeyReader.certificates(directory.resolve(client.getFirst())));
    }
    return ((JdkSslContext) tls.build()).context();
  }

  /// The JDK's authorities, the node's, and those in the files.
  private List<X509Certificate> trusted(List<String> files)
      throws IOException, GeneralSecurityException {
    var trusted = new ArrayList<>(SystemAuthorities.read(bundle, LOG::warn));
    for (var file : files) {
      trusted.addAll(PemKeyReader.certificates(directory.resolve(file)));
    }
    return trusted;
  }
}
