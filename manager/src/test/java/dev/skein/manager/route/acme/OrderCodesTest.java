package dev.skein.manager.route.acme;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.plan.World;
import dev.skein.manager.route.acme.AcmeFailure.Kind;
import dev.skein.manager.route.state.CertificateStatus;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.code.ReleasedSentences;
import dev.skein.proto.v1.CertificateOrder;
import dev.skein.proto.v1.OrderCode;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RouteTls;
import dev.skein.state.ChangeSets;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class OrderCodesTest {
  private static final String HOST = "a.example.com";
  private static final Duration MINUTE = Duration.ofMinutes(1);

  private final Simulation world = new Simulation(HOST);

  private CertificateOrder order() {
    return world.certificate(HOST).getOrder();
  }

  private void failWith(Kind kind, String detail) throws Exception {
    world.fault = () -> new AcmeFailure(kind, detail);
    world.run(MINUTE);
  }

  private void replaceProblem(OrderCode code, String problem) {
    world.edit(HOST, it -> it.getOrderBuilder().setProblemCode(code).setProblem(problem));
  }

  @ParameterizedTest
  @CsvSource({
    "UNAVAILABLE, down, ORDER_CODE_CA_UNAVAILABLE",
    "RATE_LIMITED, too many, ORDER_CODE_RATE_LIMITED",
    "DNS, no answer, ORDER_CODE_DNS_RECORD_MISSING",
    "INVALID, No TXT record found, ORDER_CODE_DNS_RECORD_MISSING",
    "INVALID, no answer, ORDER_CODE_UNSPECIFIED"
  })
  void aFailuresCodeAgreesWithItsWordsAndEndsWithThem(Kind kind, String detail, OrderCode code)
      throws Exception {
    failWith(kind, detail);
    assertThat(order().getProblemCode()).isEqualTo(code);
    assertThat(ReleasedSentences.ofOrder(order().getProblem())).isEqualTo(code);

    world.fault = () -> null;
    world.run(Duration.ofDays(1));
    assertThat(order().getProblem()).isEmpty();
    assertThat(order().getProblemCodeValue()).isZero();
  }

  @Test
  void theFailuresOfAnOutageAreForgotten() throws Exception {
    failWith(Kind.UNAVAILABLE, "down");
    replaceProblem(OrderCode.ORDER_CODE_CA_UNAVAILABLE, "other words");
    var end = world.now.plus(Duration.ofDays(1));
    world.fault = () -> new AcmeFailure(Kind.RATE_LIMITED, "too many", "", end);
    world.run(MINUTE.multipliedBy(10));
    assertThat(order().getProblem()).contains("too many");
    assertThat(order().getFailures()).isOne();
  }

  @Test
  void aRequestEndsNoRateLimit() throws Exception {
    failWith(Kind.RATE_LIMITED, "too many");
    replaceProblem(OrderCode.ORDER_CODE_RATE_LIMITED, "other words");
    assertThatThrownBy(() -> world.renew(HOST)).hasMessageContaining("no further request");
  }

  @Test
  void aMissingRecordComesWithAdvice() throws Exception {
    var node = World.aNode("n1").toBuilder();
    node.getDescriptionBuilder().setFeatureLevel(FeatureLevels.PROGRAM);
    world.propose(ChangeSets.of(world.now, ChangeSets.create(node.build()))).get();
    failWith(Kind.DNS, "no answer");
    replaceProblem(OrderCode.ORDER_CODE_DNS_RECORD_MISSING, "other words");
    var route = Route.newBuilder().setHost(HOST).setTls(RouteTls.ROUTE_TLS_ACME).build();
    assertThat(CertificateStatus.of(world.state(), route, world.now).problem())
        .contains("skein route renew");
  }
}
