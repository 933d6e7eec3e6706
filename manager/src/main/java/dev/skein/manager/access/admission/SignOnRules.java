package dev.skein.manager.access.admission;

import static dev.skein.manager.rpc.Rejection.invalid;

import dev.skein.common.net.NumericAddress;
import dev.skein.common.text.LetterCase;
import dev.skein.common.text.UserText;
import dev.skein.manager.mutation.SpecLimits;
import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.OidcSettings;
import dev.skein.proto.v1.Person;
import dev.skein.proto.v1.SsoMapping;
import dev.skein.proto.v1.Token;
import dev.skein.proto.v1.User;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.Tokens;
import java.net.InetAddress;
import java.net.URI;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Validates the settings of single sign-on, and maps people onto users.
public final class SignOnRules {
  private static final int MAPPED_MAX = 100;

  private SignOnRules() {}

  public static void check(OidcSettings settings) throws Rejection {
    if (settings.getIssuer().isEmpty() || settings.getClientId().isBlank()) {
      throw invalid("single sign-on needs --oidc-issuer and --oidc-client-id");
    }
    Rejection.validate(
        "oidc-issuer",
        () -> {
          var issuer = URI.create(settings.getIssuer());
          if (!isSecure(issuer, issuer) || settings.getIssuer().matches(".*[?#@].*")) {
            throw new IllegalArgumentException("use https://HOST[/PATH], or http:// on loopback");
          }
        });
  }

  /// Whether an endpoint speaks HTTPS. If the issuer does not, plain HTTP on loopback counts too.
  public static boolean isSecure(URI endpoint, URI issuer) {
    var host = endpoint.getHost();
    if (host == null || !"http".equals(endpoint.getScheme())) {
      return host != null && "https".equals(endpoint.getScheme());
    }
    return issuer.getScheme().equals("http")
        && (host.equals("localhost")
            || NumericAddress.parse(host).filter(InetAddress::isLoopbackAddress).isPresent());
  }

  /// Returns the client's secret, or "" for a public client.
  public static String clientSecret(ClusterState state, OidcSettings settings) throws Rejection {
    var secret = state.byName(Kinds.SECRET, settings.getClientSecret());
    if (secret == null && !settings.getClientSecret().isEmpty()) {
      // The name is not quoted, because it may be the value itself.
      throw invalid(
          "--oidc-client-secret names no secret: store the value with \"skein secret create NAME"
              + " FILE\", and give that name");
    }
    return secret == null ? "" : UserText.pasted(secret.getSpec().getData().toStringUtf8());
  }

  /// Validates a user's mapping, and returns it in lower case and without duplicates.
  static SsoMapping checked(SsoMapping mapping) throws Rejection {
    var groups = mapping.getGroupsList().stream().distinct().toList();
    var emails = mapping.getEmailsList().stream().map(LetterCase::lower).distinct().toList();
    SpecLimits.checkCount(groups.size() + emails.size(), "groups and addresses", MAPPED_MAX);
    for (var group : groups) {
      if (!group.matches("\\P{Cc}{1,255}")) {
        throw invalid("invalid group '%s': use 1 to 255 characters", UserText.oneLine(group));
      }
    }
    for (var email : emails) {
      if (!email.matches("[!-~&&[^@*,]]{0,64}@[a-z0-9.-]{1,190}")) {
        throw invalid(
            "invalid address '%s': use alice@example.com, or @example.com for a whole domain",
            UserText.oneLine(email));
      }
    }
    return SsoMapping.newBuilder().addAllGroups(groups).addAllEmails(emails).build();
  }

  /// Returns a token that has only the person and the user as whom the person signs in, or null if
  /// there is no such user. A whole address wins, then the highest role, then the first name.
  ///
  /// @param isMemberOfDomain whether the mapping of a whole domain counts for the person
  public static @Nullable Token holder(
      ClusterState state, Person person, boolean isMemberOfDomain, List<String> groups) {
    var order =
        Comparator.comparing(
                (User user) -> !user.getSpec().getSso().getEmailsList().contains(person.getEmail()))
            .thenComparingInt(user -> -user.getSpec().getRoleValue())
            .thenComparing(user -> user.getSpec().getName());
    for (var user : state.objects(Kinds.USER).values().stream().sorted(order).toList()) {
      var spec = user.getSpec();
      var group = spec.getSso().getGroupsList().stream().filter(groups::contains).findFirst();
      var token = Token.newBuilder().setUserId(user.getId()).setUser(spec.getName());
      if (isMemberOfDomain
          ? Tokens.hasAddress(spec, person.getEmail())
          : spec.getSso().getEmailsList().contains(person.getEmail())) {
        return token.setPerson(person).build();
      } else if (group.isPresent()) {
        return token.setPerson(person.toBuilder().setGroup(group.get())).build();
      }
    }
    return null;
  }

  /// Tells a person without a user what an admin needs to know.
  ///
  /// @param causes whole sentences on why the provider's claims may match nobody
  public static String refusal(Person person, List<String> groups, List<String> causes) {
    return ("you have no user in this cluster. The provider names %s and %.1000s. %sAn admin lets"
            + " you in with \"skein user update USER\" and --sso-group-add or --sso-email-add")
        .formatted(
            person.getEmail().isEmpty() ? "no verified address" : person.getEmail(),
            groups.isEmpty() ? "no groups" : "the groups " + String.join(", ", groups),
            causes.stream().map(cause -> cause + " ").collect(Collectors.joining()));
  }
}
