package dev.skein.cli.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ContextManagersTest {
  private static DaemonAddress.Ssh ssh(String host) {
    return (DaemonAddress.Ssh) DaemonAddress.parse("ssh://" + host);
  }

  private static boolean changesNode(String request) {
    var words = request.split(" ", 2);
    return ContextManagers.changesNode(words[0], words[1]);
  }

  @Test
  void noManagerStandsInForAChangeOfTheNodeItself() {
    assertThat(
            List.of(
                "DELETE /volumes/db?force=1",
                "POST /volumes/prune",
                "POST /volumes/create",
                "POST /images/prune?filters=x",
                "DELETE /images/a/b:1",
                "POST /swarm/leave?force=1",
                "POST /swarm/init",
                "POST /swarm/unlock",
                "POST /skein/v1/swarm/restore",
                "POST /skein/v1/swarm/recover"))
        .allMatch(ContextManagersTest::changesNode);
    assertThat(
            List.of(
                "GET /volumes/db",
                "POST /swarm/update?version=1",
                "POST /skein/v1/volumes/db/failover",
                "POST /skein/v1/stacks/shop/deploy",
                "DELETE /nodes/n1?force=1"))
        .noneMatch(ContextManagersTest::changesNode);
  }

  @Test
  void theManagersOfAnEarlierHostAreNotTried(@TempDir Path home) throws IOException {
    var store = new ContextStore(Map.of("HOME", home.toString()));
    store.put(new ContextStore.Context("prod", "", ssh("a"), null));
    InstantSource never = () -> Instant.EPOCH;
    var ofA = new ContextManagers(store, "prod", ssh("a"), never, _ -> {});
    assertThat(ofA.hasOthers()).isFalse();
    store.putManagers("prod", new KnownManagers("ssh://a", "id", Map.of(), List.of(ssh("b"))));
    assertThat(ofA.hasOthers()).isTrue();
    assertThat(home.resolve(".config/skein/contexts/prod/host")).hasContent("ssh://a");
    assertThat(new ContextManagers(store, "prod", ssh("z"), never, _ -> {}).hasOthers()).isFalse();
  }

  @Test
  void anyFileIsReadAndWrittenBackAsUnderstood() {
    var random = new Random(68);
    var parts =
        List.of(
            "\nhost ",
            "\ncluster ",
            "\nlogin id ",
            "\nmanager ",
            "ssh://me@[::1]:2",
            "ssh://",
            "a",
            " ",
            "/");
    var managers = 0;
    for (var i = 0; i < 3000; i++) {
      var text = new StringBuilder();
      random.ints(random.nextInt(9), 0, parts.size()).forEach(at -> text.append(parts.get(at)));
      var read = KnownManagers.parse(text.toString());
      assertThat(KnownManagers.parse(read.text())).isEqualTo(read);
      managers += read.others().size();
    }
    assertThat(managers).isGreaterThan(20);
  }
}
