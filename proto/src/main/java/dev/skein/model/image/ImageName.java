package dev.skein.model.image;

import dev.skein.common.text.LetterCase;
import java.net.InetAddress;
import java.util.Set;
import java.util.regex.Pattern;

/// The full name of an image.
///
/// @param host of the registry, with its port if it has one; `docker.io` is Docker Hub
/// @param repository such as `library/nginx`
/// @param tag such as `latest`, or "" beside a digest
/// @param digest such as `sha256:…`, or "" when the registry says which one the tag is now
public record ImageName(String host, String repository, String tag, String digest) {

  private static final String HUB = "docker.io";
  private static final Pattern PARTS = Pattern.compile("([^@]+?)(?::([\\w.-]+))?(?:@(.+))?");
  private static final Pattern LOOPBACK =
      Pattern.compile("(?:localhost|127\\.[0-9.]+|\\[::1])(?::[0-9]+)?");

  private static final Pattern GRAMMAR =
      Pattern.compile(
          // [host[:port]/]path[:tag][@digest]
          "(?:(?:[a-zA-Z0-9-]+(?:\\.[a-zA-Z0-9-]+)*|\\[[0-9a-fA-F:]+])(?::[0-9]+)?/)?"
              + "[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*(?:/[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*)*"
              + "(?::\\w[\\w.-]{0,127})?"
              + "(?:@[A-Za-z][A-Za-z0-9]*(?:[-_+.][A-Za-z][A-Za-z0-9]*)*:[0-9a-fA-F]{32,})?");
  private static final int CHARACTERS_MAX = 512;

  /// Whether the text is an image's name by Docker's grammar.
  public static boolean isValid(String text) {
    if (text.length() > CHARACTERS_MAX || !GRAMMAR.matcher(text).matches()) {
      return false;
    }
    // The grammar also takes a word such as "-a" for a host. On Docker Hub it is part of the path.
    var slash = text.indexOf('/');
    return slash < 0
        || isHost(text.substring(0, slash))
        || GRAMMAR.matcher(HUB + "/" + text).matches();
  }

  /// The registry's host in an address as `docker login` takes and stores it: with or without
  /// scheme and path, and empty for Docker Hub.
  public static String hostOf(String address) {
    var host = address.replaceFirst("^https?://", "").split("/", 2)[0];
    return Set.of("", "index." + HUB, "registry-1." + HUB).contains(host) ? HUB : host;
  }

  /// Fills in what Docker's users leave out: `nginx` is `docker.io/library/nginx:latest`.
  ///
  /// @throws IllegalArgumentException unless it [#isValid]
  public static ImageName parse(String text) {
    var parts = PARTS.matcher(text);
    if (!isValid(text) || !parts.matches()) {
      throw new IllegalArgumentException("\"" + text + "\" is no image's name");
    }
    var path = parts.group(1);
    var slash = path.indexOf('/');
    var first = slash < 0 ? "" : path.substring(0, slash);
    var hasHost = isHost(first);
    var host = hasHost && !first.equals("index." + HUB) ? first : HUB;
    var repository = hasHost ? path.substring(slash + 1) : path;
    if (host.equals(HUB) && !repository.contains("/")) {
      repository = "library/" + repository;
    }
    var digest = parts.group(3) == null ? "" : parts.group(3);
    var tag = parts.group(2) != null ? parts.group(2) : digest.isEmpty() ? "latest" : "";
    return new ImageName(host, repository, tag, digest);
  }

  /// Whether the text before a name's first slash is a registry. No repository has capitals.
  private static boolean isHost(String first) {
    return first.equals("localhost")
        || first.chars().anyMatch(c -> c == '.' || c == ':' || Character.isUpperCase(c));
  }

  /// Whether a registry's host is, as it is written, on the loopback or the link of whoever asks.
  public static boolean isOnNode(String host) {
    var name = LetterCase.lower(host.replaceFirst(":[0-9]+$", ""));
    try {
      var address = InetAddress.ofLiteral(name);
      return address.isLoopbackAddress()
          || address.isAnyLocalAddress()
          || address.isLinkLocalAddress();
    } catch (IllegalArgumentException noAddress) {
      return LOOPBACK.matcher(name).matches() || name.endsWith(".localhost");
    }
  }

  /// The repository with its registry: `docker.io/library/nginx`.
  public String fullRepository() {
    return host + "/" + repository;
  }

  /// A deployer's build inputs as they are stored. They count only for this repository, or a
  /// deployer could pass its image off as the build of any project.
  public String confining(String buildInputs) {
    return repository + "@" + buildInputs;
  }

  /// What to ask the registry for.
  public String reference() {
    return digest.isEmpty() ? tag : digest;
  }

  /// Where the registry answers: over HTTP on this machine, over HTTPS elsewhere.
  public String endpoint() {
    if (host.equals(HUB)) {
      return "https://registry-1.docker.io";
    }
    return (LOOPBACK.matcher(host).matches() ? "http://" : "https://") + host;
  }

  /// This name with another digest, or with none for "".
  public ImageName withDigest(String other) {
    return new ImageName(host, repository, tag, other);
  }

  /// This name without a tag that its digest overrules. Nodes store images under such names.
  public ImageName canonical() {
    return digest.isEmpty() ? this : new ImageName(host, repository, "", digest);
  }

  /// The name as users write it: `nginx:1.28`. Docker Hub stays in a name that would otherwise mean
  /// another registry.
  public String familiar() {
    var slash = repository.indexOf('/');
    if (slash >= 0 && isHost(repository.substring(0, slash))) {
      return toString();
    }
    return toString().replaceFirst("^docker\\.io/(?:library/(?!.*/))?", "");
  }

  @Override
  public String toString() {
    return host
        + "/"
        + repository
        + (tag.isEmpty() ? "" : ":" + tag)
        + (digest.isEmpty() ? "" : "@" + digest);
  }
}
