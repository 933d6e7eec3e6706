package dev.skein.manager.route;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.skein.model.route.RouteText;
import dev.skein.proto.v1.Route;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RouteChangeTest {
  private static final Route PRESENT =
      RouteText.parse("a.test/x:80,allow=10.0.0.1,allow=10.0.0.2,basic-auth=staff,user-header=Who");

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          a.test/x,hsts | a.test/x:80,allow=10.0.0.1,allow=10.0.0.2,basic-auth=staff,hsts,user-header=Who
          a.test/x,no-basic-auth,no-allow=10.0.0.1 | a.test/x:80,allow=10.0.0.2
          a.test/x:81,no-allow | a.test/x:81,basic-auth=staff,user-header=Who
          a.test/x,no-basic-auth,allow=::1,allow=::2 | a.test/x:80,allow=::1,allow=::2
          """)
  void aChangeKeepsTheOptionsThatItDoesNotName(String change, String result) {
    assertThat(RouteText.addressOfChange(change)).isEqualTo("a.test/x");
    assertThat(RouteText.format(RouteText.changed(PRESENT, change))).isEqualTo(result);
  }

  @Test
  void aHeaderLeavesTheOtherHeaders() {
    var route =
        RouteText.parse("a.test:80,response-header=A:1,response-header=B:2,response-header=C:3");

    var changed = RouteText.changed(route, "a.test,response-header=b:4,no-response-header=C");

    assertThat(RouteText.format(changed))
        .isEqualTo("a.test:80,response-header=A:1,response-header=b:4");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          a.test/x,no-compres | did you mean compress?
          a.test/x,no-hsts=1 | takes no value
          a.test/x,no-allow=10.0.0.3 | has no such value
          a.test/x,compress,no-compress | both set and removed
          a.test/x,no-path | keeps its host and its path
          a.test/x,no-port | the port is missing
          """)
  void aWrongChangeIsRefused(String change, String message) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> RouteText.changed(PRESENT, change))
        .withMessageContaining(message);
  }
}
