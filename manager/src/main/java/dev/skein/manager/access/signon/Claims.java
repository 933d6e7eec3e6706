package dev.skein.manager.access.signon;

import dev.skein.common.text.LetterCase;
import dev.skein.proto.v1.OidcSettings;
import dev.skein.proto.v1.Person;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// What the provider says about a person.
///
/// @param values from a validated ID token, as JSON's types
record Claims(OidcSettings settings, Map<String, Object> values) {
  private static final int NAME_CHARS = 255;
  private static final String GOOGLE = "https://accounts.google.com";
  private static final Pattern ENTRA =
      Pattern.compile("https://(login\\.microsoftonline\\.(com|us)|sts\\.windows\\.net)/");

  /// Whether the user info could add nothing that a mapping needs.
  boolean isComplete() {
    return groupsValue() != null && values.keySet().containsAll(List.of("email", "email_verified"));
  }

  /// Adds the user info. An address and its mark come from the same source.
  Claims with(Map<String, Object> userInfo) throws IOException {
    if (!text("sub").equals(userInfo.get("sub"))) {
      throw new IOException("its user info is about another person");
    }
    var all = new HashMap<>(values);
    if (userInfo.containsKey("email_verified")
        || !text("email").equals(userInfo.getOrDefault("email", text("email")))) {
      all.keySet().removeAll(List.of("email", "email_verified"));
    }
    all.putAll(userInfo);
    return new Claims(settings, all);
  }

  /// Some providers write a single group without a list, and Zitadel writes them as a map's keys.
  List<String> groups() {
    return switch (groupsValue()) {
      case List<?> groups -> groups.stream().map(String::valueOf).toList();
      case Map<?, ?> groups -> groups.keySet().stream().map(String::valueOf).toList();
      case String group -> List.of(group);
      case null, default -> List.of();
    };
  }

  /// A name with dots that is no claim leads into nested claims, as Keycloak's
  /// `realm_access.roles`.
  private @Nullable Object groupsValue() {
    return nested(values, groupsClaim());
  }

  private static @Nullable Object nested(Map<?, ?> claims, String name) {
    var found = claims.get(name);
    for (var dot = name.indexOf('.'); found == null && dot > 0; dot = name.indexOf('.', dot + 1)) {
      if (claims.get(name.substring(0, dot)) instanceof Map<?, ?> inner) {
        found = nested(inner, name.substring(dot + 1));
      }
    }
    return found;
  }

  /// Whether the address shows that the person belongs to its domain's organization. Google also
  /// verifies the addresses of private accounts, which people keep when they leave, and names the
  /// organization's domain in `hd`.
  boolean isMemberOfDomain() {
    return !settings.getIssuer().equals(GOOGLE) || !text("hd").isEmpty();
  }

  /// The known causes for which these claims match no user, as sentences for an admin.
  List<String> causes() {
    var causes = new ArrayList<String>();
    var isEntra = ENTRA.matcher(settings.getIssuer()).lookingAt();
    if (!text("email").isEmpty() && !isVerified()) {
      causes.add(
          isEntra
              ? "Entra marks no address as verified, so only groups and roles can match."
              : "The address lacks email_verified: true, which Authentik sends only with a scope"
                  + " mapping of your own.");
    }
    if (nested(values, "_claim_names.groups") != null || values.containsKey("hasgroups")) {
      causes.add(
          "The provider has left out the groups, as Entra does above 200: let it send only the"
              + " groups that are assigned to the application.");
    } else if (isEntra && groupsClaim().equals("groups")) {
      causes.add(
          groups().isEmpty()
              ? "Entra sends groups only if the application's token configuration has a groups"
                  + " claim."
              : "Entra names groups by their object ids, unless it is told otherwise.");
    }
    return causes;
  }

  private boolean isVerified() {
    return String.valueOf(values.get("email_verified")).equals("true");
  }

  /// An address counts only in ASCII, because other letters may have an ASCII letter as their lower
  /// case. People may choose their user names, so only the subject tells them apart.
  Person person() {
    var email =
        isVerified() && text("email").matches("[!-~]{1,64}@[!-~]{1,190}")
            ? LetterCase.lower(text("email"))
            : "";
    var name = email.isEmpty() ? word(text("preferred_username")) + "/" + word(text("sub")) : email;
    return Person.newBuilder()
        .setIssuer(settings.getIssuer())
        .setSubject(text("sub"))
        .setEmail(email)
        .setName(name.replaceAll("[,=]", "_"))
        .build();
  }

  private static String word(String text) {
    return text.substring(0, Math.min(text.length(), NAME_CHARS)).replaceAll("[^!-~]", "_");
  }

  private String groupsClaim() {
    return settings.getGroupsClaim().isEmpty() ? "groups" : settings.getGroupsClaim();
  }

  private String text(String name) {
    return values.get(name) instanceof String text ? text : "";
  }
}
