package dev.skein.manager.access.signon;

import dev.skein.common.text.LetterCase;
import dev.skein.proto.v1.OidcSettings;
import dev.skein.proto.v1.Person;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/// What the provider says about a person.
///
/// @param values from a validated ID token, as JSON's types
record Claims(OidcSettings settings, Map<String, Object> values) {
  private static final int NAME_CHARS = 255;

  /// Whether the user info could add nothing that a mapping needs.
  boolean isComplete() {
    return values.keySet().containsAll(List.of(groupsClaim(), "email", "email_verified"));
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

  /// Some providers write a single group without a list.
  List<String> groups() {
    return switch (values.get(groupsClaim())) {
      case List<?> groups -> groups.stream().map(String::valueOf).toList();
      case String group -> List.of(group);
      case null, default -> List.of();
    };
  }

  /// An address counts only in ASCII, because other letters may have an ASCII letter as their lower
  /// case. People may choose their user names, so only the subject tells them apart.
  Person person() {
    var isVerified = String.valueOf(values.get("email_verified")).equals("true");
    var email =
        isVerified && text("email").matches("[!-~]{1,64}@[!-~]{1,190}")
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
