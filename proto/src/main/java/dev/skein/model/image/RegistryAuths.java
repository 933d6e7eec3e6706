package dev.skein.model.image;

import dev.skein.proto.v1.RegistryAuth;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.function.UnaryOperator;

/// Reads logins in the form of Docker's `config.json` and `X-Registry-Auth`.
public final class RegistryAuths {
  /// The login of nobody.
  public static final RegistryAuth NONE = RegistryAuth.getDefaultInstance();

  private RegistryAuths() {}

  /// The login with these fields.
  ///
  /// @param field gives the value for a name in lower case, or ""
  /// @throws IllegalArgumentException if a field is malformed
  public static RegistryAuth of(UnaryOperator<String> field) {
    var pair =
        new String(Base64.getDecoder().decode(field.apply("auth")), StandardCharsets.UTF_8)
            .split(":", 2);
    return RegistryAuth.newBuilder()
        .setUsername(pair.length == 2 ? pair[0] : field.apply("username"))
        .setPassword(pair.length == 2 ? pair[1] : field.apply("password"))
        .setIdentityToken(field.apply("identitytoken"))
        .setRegistryToken(field.apply("registrytoken"))
        .build();
  }
}
