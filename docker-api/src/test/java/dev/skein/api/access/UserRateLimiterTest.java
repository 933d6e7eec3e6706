package dev.skein.api.access;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.model.access.Principals;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.UserRole;
import java.time.Instant;
import org.junit.jupiter.api.Test;

class UserRateLimiterTest {
  private Instant now = Instant.parse("2026-03-02T09:00:00Z");

  @Test
  void eachUserButAnAdminHasALimitThatEndsWithTheMinute() {
    var eve = Principal.newBuilder().setUser("eve").setRole(UserRole.USER_ROLE_DEPLOYER).build();
    var links = new UserRateLimiter("links", 2, () -> now);
    for (var i = 0; i < 2; i++) {
      links.take(eve);
      links.take(Principals.LEADER);
    }
    assertThatThrownBy(() -> links.take(eve)).hasMessageContaining("2 links a minute");
    links.take(Principals.LEADER);
    links.take(eve.toBuilder().setUser("bob").build());
    now = now.plusSeconds(60);
    links.take(eve);
  }
}
