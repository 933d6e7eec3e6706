package dev.skein.model.volume;

import static dev.skein.common.text.InputChecks.require;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import dev.skein.common.file.TextFile;
import dev.skein.proto.v1.RepositorySpec;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/// Checks a restic repository's settings and secrets. Every method throws an
/// [IllegalArgumentException] that never quotes a secret.
public final class RepositoryCheck {
  /// Without these restic would look for credentials of the machine.
  private static final List<String> NEEDED = List.of("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY");

  private static final Pattern VARIABLE =
      Pattern.compile(
          "(?:export\\s+)?(AWS_(?:ACCESS_KEY_ID|SECRET_ACCESS_KEY|SESSION_TOKEN|DEFAULT_REGION))"
              + "\\s*=\\s*(?:\"([^\"]*)\"|'([^']*)'|([^\\s\"']*))(?:\\s+#.*)?");

  private RepositoryCheck() {}

  /// Checks the URL, and that the spec has the keys and the trust that this kind of place needs.
  public static void spec(RepositorySpec spec) {
    var hasKeys = !spec.getKeysSecret().isEmpty();
    var trust = spec.getTrust();
    switch (RepositoryLocation.parse(spec.getUrl())) {
      case RepositoryLocation.Directory _ ->
          require(!hasKeys && trust.isEmpty(), "a directory needs no keys, host keys or CA");
      case RepositoryLocation.Sftp _ -> {
        require(hasKeys, "an SFTP repository needs a secret with a private SSH key");
        require(
            trust.matches("(?s).*\\s(ssh|ecdsa)-\\S+\\s+AAAA.*") && !trust.contains("PRIVATE KEY"),
            "an SFTP repository needs the server's host keys, as ssh-keyscan prints them");
      }
      case RepositoryLocation.S3 _ -> {
        require(hasKeys, "an S3 repository needs a secret with " + String.join(" and ", NEEDED));
        require(
            trust.isEmpty()
                || (trust.contains("BEGIN CERTIFICATE") && !trust.contains("PRIVATE KEY")),
            "the CA of an S3 repository must be a certificate in PEM format, without a key");
      }
    }
  }

  /// Checks [the spec][#spec] and the contents of its secrets.
  public static void secrets(RepositorySpec spec, ByteString password, ByteString keys) {
    spec(spec);
    require(
        !new String(TextFile.unmarked(password.toByteArray()), UTF_8).isBlank(),
        "the repository's password is empty");
    switch (RepositoryLocation.parse(spec.getUrl())) {
      case RepositoryLocation.Directory _ -> {}
      case RepositoryLocation.Sftp _ -> sshKey(keys);
      case RepositoryLocation.S3 _ -> s3Variables(keys);
    }
  }

  /// The private key in a keys secret, as ssh wants its file.
  public static String sshKey(ByteString keys) {
    var key = text(keys).strip();
    require(
        key.startsWith("-----BEGIN ") && key.endsWith("PRIVATE KEY-----"),
        "the keys secret must hold a private SSH key without a passphrase, as ssh-keygen writes"
            + " it");
    return key + "\n";
  }

  /// The variables in a keys secret.
  public static Map<String, String> s3Variables(ByteString keys) {
    var variables = new HashMap<String, String>();
    var lines = text(keys).lines().map(String::strip).toList();
    for (var i = 0; i < lines.size(); i++) {
      var match = VARIABLE.matcher(lines.get(i));
      if (match.matches()) {
        var value = match.group(2) != null ? 2 : match.group(3) != null ? 3 : 4;
        variables.put(match.group(1), match.group(value));
      } else {
        require(
            lines.get(i).isEmpty() || lines.get(i).startsWith("#"),
            "line %d of the keys secret: expected NAME=VALUE for %s, AWS_SESSION_TOKEN or AWS_DEFAULT_REGION"
                .formatted(i + 1, String.join(", ", NEEDED)));
      }
    }
    for (var name : NEEDED) {
      require(!variables.getOrDefault(name, "").isEmpty(), "the keys secret lacks " + name);
    }
    return variables;
  }

  private static String text(ByteString keys) {
    try {
      return TextFile.read(keys.newInput(), "the keys secret");
    } catch (IOException e) {
      throw new IllegalArgumentException(e.getMessage(), e);
    }
  }
}
