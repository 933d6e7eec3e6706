package dev.skein.manager.access.admission;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.common.crypto.Sha256;
import dev.skein.common.time.Times;
import dev.skein.manager.Bootstrap;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.admission.Specs;
import dev.skein.manager.backup.query.RestoredTokens;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.problem.ProblemFinder;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.access.Principals;
import dev.skein.model.access.TokenCredential;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.ClusterSpec;
import dev.skein.proto.v1.CreateObjectRequest;
import dev.skein.proto.v1.CreateTokenRequest;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.RemoveObjectRequest;
import dev.skein.proto.v1.Share;
import dev.skein.proto.v1.ShareKind;
import dev.skein.proto.v1.Token;
import dev.skein.proto.v1.UpdateObjectRequest;
import dev.skein.proto.v1.UserRole;
import dev.skein.proto.v1.UserSpec;
import dev.skein.state.ChangeSets;
import dev.skein.state.IdSource;
import dev.skein.state.InMemoryStore;
import dev.skein.state.Kinds;
import dev.skein.state.StoreException;
import dev.skein.state.Tokens;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// The rules of users, tokens, links and sessions.
final class TokenAdmissionTest {
  private static final Instant NOW = Instant.parse("2026-01-02T03:04:05Z");
  private static final String VERIFIER = "verifier";
  private static final Duration DAY = Duration.ofDays(1);

  private final SecureRandom random = new SecureRandom();
  private final IdSource ids = new IdSource(random);
  private final InMemoryStore store = new InMemoryStore();
  private final Admission admission = new Admission(List::of, random);

  @BeforeEach
  void aViewer() throws Rejection {
    var cluster = Specs.cluster().toBuilder().setFeatureLevel(FeatureLevels.PROGRAM);
    store.commit(ChangeSets.of(NOW, ChangeSets.create(cluster.build())));
    commit(Principals.LEADER, create(viewer("alice")));
  }

  @Test
  void aTokenLastsNinetyDaysAndOnlyItsHashIsStored() throws Rejection {
    var credential = credential();
    var request = CreateTokenRequest.newBuilder().setUser("alice").build();
    var id = commit(Principals.LEADER, new TokenAdmission.Create(request, credential, NOW));

    var stored = requireNonNull(store.state().objects(Kinds.TOKEN).get(id));
    assertThat(credential.fits(stored)).isTrue();
    assertThat(stored.toString()).doesNotContain(credential.secret());
    requireLasts(id, Duration.ofDays(90));
    assertThat(isValid(token(Duration.ZERO), Duration.ofDays(99_999))).isTrue();
    assertThatThrownBy(() -> token(DAY.negated())).hasMessageContaining("within 3650 days");
  }

  @Test
  void aLinkLastsTenMinutesAndGivesOneSessionOfTwelveHours() throws Rejection {
    var link = link(token(DAY));
    requireLasts(link, Duration.ofMinutes(10));
    var holder = holder(link);
    var rival =
        admission.admit(
            store.state(), holder, new TokenAdmission.BeginSession(holder, credential(), NOW));

    var session = session(link);

    requireLasts(session, Duration.ofHours(12));
    assertThatThrownBy(() -> store.commit(ChangeSets.of(NOW, rival.changes())))
        .isInstanceOf(StoreException.ConflictException.class);
    assertThatThrownBy(
            () -> commit(holder, new TokenAdmission.BeginSession(holder, credential(), NOW)))
        .hasMessageContaining("was used");
    assertThatThrownBy(() -> session(session)).hasMessageContaining("can't be prolonged");
    assertThatThrownBy(() -> link(session)).hasMessageContaining("can't make a link");
  }

  @Test
  void linksAndSessionsEndWithTheirToken() throws Rejection {
    var token = token(Duration.ofMinutes(1));
    for (var child : List.of(link(token), session(token), session(link(token)))) {
      requireLasts(child, Duration.ofMinutes(1));
    }
    commit(Principals.LEADER, new TokenAdmission.Remove(token));
    assertThat(store.state().objects(Kinds.TOKEN).values()).isEmpty();
  }

  @Test
  void aTokenThatIsMadeWhileItsUserGoesGrantsNothingToANamesake() throws Rejection {
    session(token(DAY));
    var request = CreateTokenRequest.newBuilder().setUser("alice").build();
    var late = new TokenAdmission.Create(request, credential(), NOW).decide(store.state());

    commit(Principals.LEADER, removal("alice"));
    assertThat(store.state().objects(Kinds.TOKEN).values()).isEmpty();
    store.commit(ChangeSets.of(NOW, late.changes()));
    commit(Principals.LEADER, create(viewer("alice")));

    assertThat(isValid(late.id(), Duration.ZERO)).isFalse();
    assertThat(TokenAdmission.sweep(store.state(), NOW)).hasSize(1);
  }

  @Test
  void expiredLinksAndSessionsAreSweptAtOnceAndTokensAfterAWeek() throws Rejection {
    var token = token(DAY);
    link(token);
    session(token);
    token(Duration.ZERO);

    assertThat(List.of(0, 1, 12, 7 * 24, 8 * 24, 99_999))
        .map(hours -> TokenAdmission.sweep(store.state(), NOW.plus(Duration.ofHours(hours))).size())
        .containsExactly(0, 1, 2, 2, 3, 3);
  }

  @Test
  void theOldestLinksAndSessionsGiveWayButTokensAreRefused() throws Rejection {
    var token = token(DAY);
    var oldest = List.of(link(token), session(token));
    for (var i = 1; i < TokenAdmission.API_TOKENS_MAX; i++) {
      link(token);
      session(token(DAY));
    }

    assertThat(oldest).noneMatch(id -> isValid(id, Duration.ZERO));
    assertThat(store.state().objects(Kinds.TOKEN).size())
        .isEqualTo(
            TokenAdmission.API_TOKENS_MAX + TokenAdmission.LINKS_MAX + TokenAdmission.SESSIONS_MAX);
    assertThatThrownBy(() -> token(DAY)).hasMessageContaining("limit of 100 tokens");
  }

  @Test
  void onlyAdminsManageUsersAndTokens() throws Rejection {
    commit(Principals.LEADER, create(deployer().setName("ci")));
    var token = token(DAY);
    var request = CreateTokenRequest.newBuilder().setUser("ci").build();
    var ci = commit(Principals.LEADER, new TokenAdmission.Create(request, credential(), NOW));
    var raise = UpdateObjectRequest.newBuilder().setRef("ci");
    raise.getObjectBuilder().getUserBuilder().getSpecBuilder().setRole(UserRole.USER_ROLE_ADMIN);
    commit(Principals.LEADER, create(viewer("bob")));

    for (var caller : List.of(holder(token), holder(ci))) {
      for (var mutation :
          List.of(
              create(viewer("eve").putLabels("com.docker.stack.namespace", "shop")),
              new Mutation.UpdateObject(raise.build(), ids.next(), NOW),
              removal("bob"),
              new TokenAdmission.Create(request, credential(), NOW),
              new TokenAdmission.CreateLink("bob", caller, credential(), NOW),
              new TokenAdmission.Confirm(token),
              new TokenAdmission.Remove(token))) {
        assertThatThrownBy(() -> commit(caller, mutation), "%s", mutation)
            .hasMessageContaining("permission denied");
      }
    }
  }

  @Test
  void aBadUserIsRefusedWithTheCause() {
    var port = Share.newBuilder().setKind(ShareKind.SHARE_KIND_PORT).setName("65536");
    requireRefused(viewer("alice"), "already exists");
    requireRefused(viewer("uid=0"), "invalid user name");
    requireRefused(viewer("Leader"), "reserved");
    requireRefused(viewer("bob").clearRole(), "needs a role");
    requireRefused(viewer("bob").addStacks("a,b"), "invalid stack name");
    requireRefused(viewer("bob").addShares(port), "only a deployer has shares");
    requireRefused(deployer().clearStacks(), "at least one stack");
    requireRefused(deployer().setRole(UserRole.USER_ROLE_ADMIN), "can't be limited");
    requireRefused(deployer().addShares(port), "from 1 to 65535");
    requireRefused(deployer().addShares(port.clearKind()), "needs a kind");
  }

  @Test
  void onlyAnAdminGetsALinkWithoutShowingAToken() {
    var viewer = Principal.newBuilder().setUser("alice").setRole(UserRole.USER_ROLE_VIEWER).build();
    assertThatThrownBy(
            () -> commit(viewer, new TokenAdmission.CreateLink("", viewer, credential(), NOW)))
        .hasMessageContaining("needs the role admin");
  }

  @Test
  void aCodeGivesOneTokenThatEndsWithItsSessionAndOnlyToItsCommand() throws Rejection {
    var session = session(token(DAY));
    var code = code(session);
    requireLasts(code, Duration.ofMinutes(10));
    assertThatThrownBy(() -> redeem(code, "other")).hasMessageContaining("another run");
    assertThatThrownBy(() -> redeem(session, VERIFIER)).hasMessageContaining("another run");
    assertThatThrownBy(() -> session(code)).hasMessageContaining("can't be prolonged");
    var holder = holder(code);
    var rival = new TokenAdmission.RedeemCode(VERIFIER, holder, credential(), NOW);
    var admitted = rival.decide(store.state());

    var login = redeem(code, VERIFIER);

    assertThatThrownBy(() -> store.commit(ChangeSets.of(NOW, admitted.changes())))
        .isInstanceOf(StoreException.ConflictException.class);
    assertThatThrownBy(() -> commit(holder, rival)).hasMessageContaining("was used");
    assertThatThrownBy(() -> code(login)).hasMessageContaining("only a user's session");
    requireLasts(login, Duration.ofHours(12));
    assertThat(holder(login).getUser()).isEqualTo("alice");
    commit(holder(login), new TokenAdmission.EndSession(holder(login), NOW));
    assertThat(isValid(login, Duration.ZERO)).isFalse();
    var next = login(session);
    commit(Principals.LEADER, new TokenAdmission.Remove(session));
    assertThat(isValid(next, Duration.ZERO)).isFalse();
  }

  @Test
  void loginsThatDescendFromATokenEndWithItAtOnce() throws Rejection {
    var token = token(Duration.ofHours(1));
    var second = login(session(login(session(token))));
    var last = session(second);
    requireLasts(last, Duration.ofHours(1));

    commit(Principals.LEADER, new TokenAdmission.Remove(token));

    assertThat(List.of(second, last)).noneMatch(id -> isValid(id, Duration.ZERO));
  }

  @Test
  void theOldestLoginGivesWayAndDisplacesNoOtherToken() throws Rejection {
    var token = token(DAY);
    var session = session(token);
    var oldest = login(session);
    for (var i = 0; i < TokenAdmission.LOGINS_MAX; i++) {
      assertThat(isValid(oldest, Duration.ZERO)).isTrue();
      login(session);
    }
    assertThat(isValid(oldest, Duration.ZERO)).isFalse();
    assertThat(isValid(token, Duration.ZERO)).isTrue();
  }

  @Test
  void aRestoreEndsLoginsAndReportsTokensUntilEachIsConfirmedRemovedOrExpired() throws Rejection {
    var kept = token(DAY);
    var leaked = token(DAY);
    var brief = token(Duration.ofMinutes(1));
    link(kept);
    code(session(kept));
    login(session(kept));
    assertThat(RestoredTokens.changes(store.state(), true)).allMatch(Change::hasRemove);

    store.commit(ChangeSets.of(NOW, RestoredTokens.changes(store.state(), false)));

    assertThat(store.state().objects(Kinds.TOKEN).values())
        .map(Token::getId)
        .containsExactlyInAnyOrder(kept, leaked, brief)
        .noneMatch(id -> isValid(id, Duration.ZERO));
    var later = NOW.plus(Duration.ofMinutes(1));
    commit(Principals.LEADER, new TokenAdmission.Confirm(kept));
    assertThat(isValid(kept, Duration.ZERO)).isTrue();
    assertThat(isValid(leaked, Duration.ZERO)).isFalse();
    assertThat(problems(later)).singleElement().asString().contains("unconfirmed tokens: alice.");
    commit(Principals.LEADER, new TokenAdmission.Remove(leaked));
    assertThat(problems(NOW)).hasSize(1);
    assertThat(problems(later)).isEmpty();
  }

  @Test
  void aTokenThatThePreviousReleaseHasMarkedStaysValid() throws Rejection {
    var id = token(DAY);
    var marked = requireNonNull(store.state().objects(Kinds.TOKEN).get(id)).toBuilder();

    store.commit(
        ChangeSets.of(NOW, ChangeSets.update(Kinds.TOKEN, marked.setUnconfirmed(true).build())));

    assertThat(isValid(id, Duration.ZERO)).isTrue();
    assertThat(problems(NOW)).singleElement().asString().contains("still accepts");
  }

  @ParameterizedTest
  @CsvSource({"1,false,0", "1,true,1", "2,false,1"})
  void aForcedNewClusterMarksTokensIfItsManagerMayHaveMissedChanges(
      int managers, boolean isDamaged, int problems) throws Rejection {
    var id = token(DAY);
    for (var i = 0; i < managers; i++) {
      var node = Node.newBuilder().setId("m" + i);
      node.getManagerStatusBuilder().setAddr("10.0.0.1:" + i);
      store.commit(ChangeSets.of(NOW, ChangeSets.create(node.build())));
    }
    var survivor = requireNonNull(store.state().node("m0"));
    var spec = ClusterSpec.getDefaultInstance();

    store.commit(Bootstrap.aloneAgain(store.state(), spec, survivor, isDamaged, NOW));

    assertThat(problems(NOW)).hasSize(problems);
    assertThat(isValid(id, Duration.ZERO)).isEqualTo(problems == 0);
  }

  private List<String> problems(Instant now) {
    var seen = new Observation(store.state(), Map.of(), List.of(), now);
    return RestoredTokens.problems(seen).stream().map(Problem::getText).toList();
  }

  private String code(String shown) throws Rejection {
    var challenge = Sha256.hex(VERIFIER.getBytes(UTF_8));
    var caller = holder(shown);
    return commit(caller, new TokenAdmission.CreateCode(challenge, caller, credential(), NOW));
  }

  private String redeem(String code, String verifier) throws Rejection {
    var caller = holder(code);
    return commit(caller, new TokenAdmission.RedeemCode(verifier, caller, credential(), NOW));
  }

  private String login(String session) throws Rejection {
    return redeem(code(session), VERIFIER);
  }

  private void requireRefused(UserSpec.Builder spec, String cause) {
    assertThatThrownBy(() -> commit(Principals.LEADER, create(spec))).hasMessageContaining(cause);
  }

  @ParameterizedTest
  @CsvSource({"P90D, P14D", "P8D, P2D", "PT2M, PT30S"})
  void aTokenInUseIsAProblemAroundItsExpiryUntilItIsRevoked(Duration lifetime, Duration notice)
      throws Rejection {
    var id = token(lifetime);
    use(id, lifetime.dividedBy(2));

    assertThat(expiring(lifetime.minus(notice).minusSeconds(1))).isEmpty();
    assertThat(expiring(lifetime.minus(notice)))
        .singleElement()
        .asString()
        .contains("expires at " + NOW.plus(lifetime), "token create alice", "token rm " + id);
    assertThat(expiring(lifetime)).singleElement().asString().contains("expired at");
    assertThat(expiring(lifetime.plus(notice).plusSeconds(1))).isEmpty();

    commit(Principals.LEADER, new TokenAdmission.Remove(id));
    assertThat(expiring(lifetime)).isEmpty();
  }

  @Test
  void unusedAndPermanentTokensAndSessionsExpireWithoutAProblem() throws Rejection {
    var lifetime = DAY.multipliedBy(90);
    token(lifetime);
    var abandoned = token(lifetime);
    use(abandoned, DAY.multipliedBy(29));
    var permanent = token(Duration.ZERO);
    use(permanent, DAY);
    use(session(permanent), Duration.ofHours(10));

    assertThat(expiring(Duration.ofHours(11))).isEmpty();
    assertThat(expiring(lifetime.minus(DAY))).isEmpty();
    use(abandoned, lifetime.minus(DAY));
    assertThat(expiring(lifetime.minus(DAY))).hasSize(1);
  }

  private void use(String id, Duration later) throws Rejection {
    commit(holder(id), new TokenAdmission.RecordUse(holder(id), NOW.plus(later)));
  }

  private List<String> expiring(Duration later) {
    return ProblemFinder.ofState(store.state(), NOW.plus(later)).stream()
        .filter(problem -> problem.getId().startsWith("token-expiring/"))
        .map(Problem::getText)
        .toList();
  }

  private void requireLasts(String id, Duration time) {
    assertThat(isValid(id, time.minusMillis(1))).isTrue();
    assertThat(isValid(id, time)).isFalse();
  }

  private boolean isValid(String id, Duration later) {
    return Tokens.principal(store.state(), id, NOW.plus(later)) != null;
  }

  private Principal holder(String id) {
    return requireNonNull(Tokens.principal(store.state(), id, NOW));
  }

  private String token(Duration lifetime) throws Rejection {
    var request =
        CreateTokenRequest.newBuilder().setUser("alice").setLifetime(Times.proto(lifetime));
    return commit(Principals.LEADER, new TokenAdmission.Create(request.build(), credential(), NOW));
  }

  private String link(String shown) throws Rejection {
    return commit(
        holder(shown), new TokenAdmission.CreateLink("", holder(shown), credential(), NOW));
  }

  private String session(String shown) throws Rejection {
    return commit(holder(shown), new TokenAdmission.BeginSession(holder(shown), credential(), NOW));
  }

  private TokenCredential credential() {
    return TokenCredential.create(ids.next(), random);
  }

  private static UserSpec.Builder viewer(String name) {
    return UserSpec.newBuilder().setName(name).setRole(UserRole.USER_ROLE_VIEWER);
  }

  private static UserSpec.Builder deployer() {
    return viewer("bob").setRole(UserRole.USER_ROLE_DEPLOYER).addStacks("shop");
  }

  private Mutation create(UserSpec.Builder spec) {
    var request = CreateObjectRequest.newBuilder();
    request.getObjectBuilder().getUserBuilder().setSpec(spec);
    return new Mutation.CreateObject(request.build(), ids.next());
  }

  private static Mutation removal(String user) {
    return new Mutation.RemoveObject(
        RemoveObjectRequest.newBuilder().setKind(ObjectKind.OBJECT_KIND_USER).setRef(user).build());
  }

  private String commit(Principal caller, Mutation mutation) throws Rejection {
    var admitted = admission.admit(store.state(), caller, mutation);
    store.commit(ChangeSets.of(NOW, admitted.changes()));
    return admitted.id();
  }
}
