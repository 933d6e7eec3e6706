package dev.skein.worker.image.registry;

import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import com.google.gson.JsonPrimitive;
import dev.skein.common.crypto.SystemAuthorities;
import dev.skein.common.file.TextFile;
import dev.skein.common.net.OutboundProxies;
import dev.skein.model.image.ImageName;
import dev.skein.model.image.RegistryAuths;
import dev.skein.proto.v1.RegistryAuth;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The settings for reaching registries. Their files are read anew each time, so a change needs no
/// restart.
///
/// @param dockerConfig the file in which `login` keeps the node's own logins
/// @param environment the daemon's variables
public record RegistryConfig(Path dockerConfig, Map<String, String> environment) {
  /// The variable that names other `certs.d` directories, separated by colons.
  public static final String DIRECTORIES_VARIABLE = "SKEIN_CERTS_DIR";

  private static final String DIRECTORIES = "/etc/containerd/certs.d:/etc/docker/certs.d";
  private static final Logger LOG = LoggerFactory.getLogger(RegistryConfig.class);

  /// An image's repository.
  ///
  /// @param logins asked each time that the registry wants a login; after them the node's own is
  ///   tried, then none
  /// @param patience how long one request may pause in all for a registry that is overloaded
  public RegistryClient open(
      ImageName image, Supplier<List<RegistryAuth>> logins, Duration patience) throws IOException {
    return new RegistryClient(
        image,
        hosts(image).stream()
            .map(host ->
                new RegistryHostClient(
                    host,
                    image,
                    new OutboundProxies(environment),
                    () -> candidates(host, image, logins)))
            .toList(),
        patience);
  }

  private List<RegistryAuth> candidates(
      RegistryHost host, ImageName image, Supplier<List<RegistryAuth>> logins) {
    var all = new LinkedHashSet<RegistryAuth>(host.mirror() ? List.of() : logins.get());
    all.add(own(host.mirror() ? host.api().getAuthority() : image.host()));
    all.addLast(RegistryAuths.NONE);
    return List.copyOf(all);
  }

  /// Checks a login.
  ///
  /// @param address of the registry, as `docker login` takes it
  /// @throws RegistryException if the registry refuses it
  public void login(String address, RegistryAuth auth, Duration patience) throws IOException {
    var name = ImageName.hostOf(address);
    if (!ImageName.isValid(name + "/image")) {
      throw new IllegalArgumentException(
          "\"" + address + "\" is no registry: give HOST or HOST:PORT");
    }
    var registry = new ImageName(name, "", "", "");
    var host =
        hosts(registry).stream()
            .filter(each -> !each.mirror())
            .findFirst()
            .orElseThrow(() -> new IOException("this node asks only mirrors of " + name));
    var client =
        new RegistryHostClient(
            host, registry, new OutboundProxies(environment), () -> List.of(auth));
    try (var opened = new RegistryClient(registry, List.of(client), patience)) {
      opened.checkLogin();
    }
  }

  private List<RegistryHost> hosts(ImageName image) throws IOException {
    var roots = environment.getOrDefault(DIRECTORIES_VARIABLE, DIRECTORIES).split(":", -1);
    return CertsDirectory.hosts(
        Stream.of(roots).filter(root -> !root.isEmpty()).map(Path::of).toList(),
        SystemAuthorities.bundle(environment),
        image);
  }

  private RegistryAuth own(String host) {
    try {
      if (Files.exists(dockerConfig)
          && JsonParser.parseString(TextFile.read(dockerConfig)).getAsJsonObject().get("auths")
              instanceof JsonObject logins) {
        for (var entry : logins.entrySet()) {
          if (ImageName.hostOf(entry.getKey()).equals(host)
              && entry.getValue() instanceof JsonObject login) {
            return RegistryAuths.of(
                name -> login.get(name) instanceof JsonPrimitive text ? text.getAsString() : "");
          }
        }
      }
    } catch (IOException
        | JsonParseException
        | IllegalStateException
        | IllegalArgumentException e) {
      // The exception may quote the file.
      LOG.warn("{} is damaged or unreadable; its logins are not used", dockerConfig);
    }
    return RegistryAuths.NONE;
  }
}
