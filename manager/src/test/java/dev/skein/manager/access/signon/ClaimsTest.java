package dev.skein.manager.access.signon;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.Gson;
import com.google.gson.reflect.TypeToken;
import dev.skein.manager.access.admission.SignOnRules;
import dev.skein.proto.v1.OidcSettings;
import dev.skein.proto.v1.User;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class ClaimsTest {
  @ParameterizedTest
  @CsvSource({
    "https://accounts.google.com, example.com, @example.com, true",
    "https://accounts.google.com, , @example.com, false",
    "https://accounts.google.com, , ada@example.com, true",
    "https://id.example.com, , @example.com, true"
  })
  void atGoogleADomainAdmitsOnlyTheAccountsOfAnOrganization(
      String issuer, String hd, String mapped, boolean isAdmitted) {
    var user = User.newBuilder().setId("staff");
    user.getSpecBuilder().setName("staff").getSsoBuilder().addEmails(mapped);
    var creation = ChangeSets.of(Instant.EPOCH, ChangeSets.create(Kinds.USER, user.build()));
    var state = ClusterState.empty().apply(1, List.of(creation)).state();
    var values =
        new HashMap<String, Object>(
            Map.of("sub", "7", "email", "ada@example.com", "email_verified", true));
    values.put("hd", hd);
    var claims = new Claims(OidcSettings.newBuilder().setIssuer(issuer).build(), values);

    var holder = SignOnRules.holder(state, claims.person(), claims.isMemberOfDomain(), List.of());

    assertThat(holder != null).isEqualTo(isAdmitted);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          id.example.com            | {email: 'a@b', email_verified: false} | Authentik
          login.microsoftonline.com | {email: 'a@b', groups: ['7f3c']}      | marks no address
          login.microsoftonline.com | {groups: ['7f3c']}                    | object ids
          login.microsoftonline.com | {}                                    | token configuration
          login.microsoftonline.com | {_claim_names: {groups: 'src1'}}      | above 200
          id.example.com            | {email: 'a@b', email_verified: true}  | groups. An admin lets
          """)
  void aRefusalNamesItsKnownCause(String host, String json, String cause) {
    var settings = OidcSettings.newBuilder().setIssuer("https://" + host + "/t/v2.0").build();
    var claims =
        new Claims(settings, new Gson().fromJson(json, new TypeToken<Map<String, Object>>() {}));

    assertThat(SignOnRules.refusal(claims.person(), claims.groups(), claims.causes()))
        .contains(cause);
  }
}
