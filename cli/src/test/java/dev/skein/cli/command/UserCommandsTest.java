package dev.skein.cli.command;

import static dev.skein.cli.command.CommandLineFixture.words;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;

class UserCommandsTest {
  private static final String UPDATE = "POST /skein/v1/users/u1/update?version=7";
  private static final String CI =
      """
      {"ID": "u1", "Version": {"Index": 7}, "Spec": {"Name": "ci", "Role": "deployer",
       "Stacks": ["shop"], "Shares": [{"Kind": "image", "Name": "base:1"}]}}
      """;

  @Test
  void anUpdateChangesOnlyWhatItNames() throws IOException {
    try (var skein = new CommandLineFixture()) {
      skein.on("GET /skein/v1/users/ci", CI).on(UPDATE, "{}");

      skein.run(words("user update ci --stack-add blog --share-add port:80"));
      assertThat(skein.body(UPDATE)).contains("deployer", "[\"shop\",\"blog\"]", "base:1", "port");
      skein.run(words("user update ci --role viewer"));
      assertThat(skein.body(UPDATE)).contains("viewer", "shop").doesNotContain("base:1");
      skein.run(words("user update ci --role admin"));
      assertThat(skein.body(UPDATE)).contains("admin").doesNotContain("shop", "base:1");
    }
  }

  @Test
  void routeHostsAreKeptAndTheLastOneIsNotRemoved() throws IOException {
    try (var skein = new CommandLineFixture()) {
      var restricted = CI.replace("\"Stacks\"", "\"RouteHosts\": [\"shop.test\"], \"Stacks\"");
      skein.on("GET /skein/v1/users/ci", restricted).on(UPDATE, "{}");
      skein.on("GET /skein/v1/users", "[" + restricted + "]").on("POST /skein/v1/users", "{}");
      assertThat(skein.run(words("user ls")).out()).contains("HOSTS", "shop.test");
      assertThat(skein.run(words("user update ci --route-host-rm Shop.Test")).err())
          .contains("last route host");
      assertThat(skein.requestLines()).noneMatch(line -> line.startsWith("POST"));
      skein.run(words("user update ci --route-host-add *.shop.test"));
      assertThat(skein.body(UPDATE)).contains("[\"shop.test\",\"*.shop.test\"]");
      skein.run(words("user update ci --route-host-rm shop.test --route-host-add *"));
      assertThat(skein.body(UPDATE)).contains("\"RouteHosts\":[\"*\"]");
      skein.run(words("user create ci --role deployer --stack shop --route-host a.test"));
      assertThat(skein.body("POST /skein/v1/users")).contains("\"RouteHosts\":[\"a.test\"]");
    }
  }

  @Test
  void aMistakeChangesNothing() throws IOException {
    try (var skein = new CommandLineFixture()) {
      skein.on("GET /skein/v1/users/ci", CI);

      assertThat(skein.run(words("user update ci --stack-rm shpo")).err())
          .contains("no stack shpo");
      assertThat(skein.run(words("user update ci --stack-rm shop")).err()).contains("last stack");
      assertThat(skein.run(words("user update ci --share-rm image:base")).err())
          .contains("no share");
      assertThat(skein.run(words("user update ci --share-add db")).err()).contains("KIND:NAME");
      assertThat(skein.run(words("user update ci")).err()).contains("what to change");
      assertThat(skein.run(words("user create ci")).err()).contains("--role");
      assertThat(skein.run(words("token create ci --expires 0s")).err()).contains("'never'");
      assertThat(skein.requestLines()).noneMatch(line -> line.startsWith("POST"));
    }
  }

  @Test
  void aTokenIsPrintedAloneAndIsRevokedByItsIdOnly() throws IOException {
    try (var skein = new CommandLineFixture()) {
      skein.on("POST /skein/v1/tokens", "{\"ID\": \"id\", \"Token\": \"skein_id_secret\"}");

      assertThat(skein.run(words("token create ci")).out()).isEqualTo("skein_id_secret\n");
      assertThat(skein.run("token", "rm", " skein_id_secret").err()).doesNotContain("secret");
      assertThat(skein.requestLines()).contains("DELETE /skein/v1/tokens/id");
    }
  }

  @Test
  void aLoginToAClusterNeedsASafeAddressAndNoPassword() throws IOException {
    try (var skein = new CommandLineFixture()) {
      for (var rest : List.of("", " http://a.test", " https://me:pw@a.test", " -u me a.test")) {
        assertThat(skein.run(words("login --sso" + rest)).err())
            .contains("https://HOST[:PORT]")
            .doesNotContain("pw@");
      }
      assertThat(skein.run(words("login --sso a.test:70000")).err()).contains("65535");
      assertThat(skein.run(words("logout --sso")).err()).contains("a context of a login");
      assertThat(skein.requestLines()).isEmpty();
    }
  }
}
