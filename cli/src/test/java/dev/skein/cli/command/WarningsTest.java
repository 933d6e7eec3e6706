package dev.skein.cli.command;

import static dev.skein.cli.command.CommandLineFixture.words;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Command lines that work, but don't do all that they seem to.
class WarningsTest {
  private static final String SERVICE =
      """
      {"ID":"s1","Version":{"Index":7},"PreviousSpec":{},"Spec":{"Name":"web","Labels":{"a":"1"},
       "Mode":{"Replicated":{"Replicas":3}},"EndpointSpec":{"Ports":[{"TargetPort":80}]},
       "TaskTemplate":{"Networks":[{"Target":"n1"}],
        "Placement":{"Constraints":["node.role==worker"],
         "Preferences":[{"Spread":{"SpreadDescriptor":"node.labels.a"}}]},
        "Resources":{"Reservations":{"GenericResources":[{"DiscreteResourceSpec":{"Kind":"gpu"}}]}},
        "ContainerSpec":{"Image":"nginx","Env":["A=1"],"Labels":{"c":"1"},"Groups":["tape"],
         "Mounts":[{"Target":"/a"}],"Hosts":["10.0.0.1 db"],"Sysctls":{"net.a":"1"},
         "Ulimits":[{"Name":"nofile"}],"Secrets":[{"SecretName":"key"}],
         "Configs":[{"ConfigName":"motd"}],"DNSConfig":{"Nameservers":["10.0.0.2"]}}}}}
      """;

  @AutoClose private CommandLineFixture skein;

  @BeforeEach
  void start() throws IOException {
    skein =
        new CommandLineFixture()
            .on("GET /services/", SERVICE)
            .on("GET /networks/front", "{\"Id\":\"n1\"}")
            .on("GET /networks/back", "{\"Id\":\"n2\"}")
            .on("GET /swarm", "{\"Spec\":{}}")
            .on("POST /", "{\"ID\":\"s1\"}");
  }

  @ParameterizedTest
  @CsvSource({
    "env, A, B, A=1",
    "label, a, c, '\"a\":'",
    "container-label, c, a, '\"c\":'",
    "constraint, node.role==worker, node.role==manager, worker",
    "placement-pref, spread=node.labels.a, spread=node.labels.b, node.labels.a",
    "publish, 80, 81, TargetPort",
    "network, front, back, n1",
    "generic-resource, gpu, fpga, gpu",
    "group, tape, disk, tape",
    "mount, /a, /b, /a",
    "host, db, db:10.0.0.9, db",
    "sysctl, net.a=1, net.b, net.a",
    "ulimit, nofile, core, nofile",
    "dns, 10.0.0.2, 10.0.0.3, 10.0.0.2",
    "secret, key, motd, key",
    "config, motd, key, motd"
  })
  void removingWhatIsNotThereSaysSo(String what, String present, String absent, String stored) {
    var flag = "--" + what + "-rm";
    var result = skein.run("service", "update", "-d", flag, absent, "web");
    assertThat(result.code()).isZero();
    assertThat(result.err())
        .isEqualTo(
            "Warning: %s removes nothing: the service has no \"%s\"\n".formatted(flag, absent));
    assertThat(skein.body("POST")).contains(stored);
    assertThat(skein.run("service", "update", "-d", flag, present, flag, present, "web").err())
        .isEmpty();
    assertThat(skein.body("POST")).doesNotContain(stored);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          service update -d --env-rm A=secret web | the service has no "A=…" | /services/s1/update
          service update -d --schedule-rm web | the service has no schedule | /services/s1/update
          swarm update --backup-rm | the swarm has no schedule | /swarm/update
          swarm rebalance --stop --max-moves 2 | --max-moves has no effect with --stop | /stop
          service update -d --replicas +1 web | +1 means 1, not 1 more | /services/s1/update
          swarm update --auto-rebalance false | read as --auto-rebalance=false | /swarm/update
          """)
  void theCommandRunsAndWarns(String line, String warning, String request) {
    var result = skein.run(words(line));
    assertThat(result.code()).as(result.err()).isZero();
    assertThat(result.err()).startsWith("Warning: ").contains(warning).hasLineCount(1);
    assertThat(skein.requestLines().getLast()).startsWith("POST").contains(request);
  }

  @ParameterizedTest
  @CsvSource({"--env-add Q=1 web, --env-add", "--force web, --force", "web -- ls, a new command"})
  void aRollbackWithAnotherChangeIsRefused(String rest, String named) {
    var result = skein.run(words("service update -d --rollback " + rest));
    assertThat(result.code()).isNotZero();
    assertThat(result.err()).contains("--rollback does not go with " + named, "roll back first");
    assertThat(skein.requestLines()).noneMatch(line -> line.startsWith("POST"));
  }

  @ParameterizedTest
  @CsvSource({
    "service scale -d web=0",
    "service update -d --force web",
    "service update -d --rollback web",
    "service rollback -d web",
    "service promote -d web",
    "service autoscale --max 2 web",
    "service rm web"
  })
  void eachChangeOfAServicePassesTheLeadersWarningsOn(String line) {
    var answer = "{\"Warnings\":[\"the disk of web.1 is discarded\"]}";
    skein.on("POST /", answer).on("DELETE /", answer);
    var result = skein.run(words(line));
    assertThat(result.code()).as(result.err()).isZero();
    assertThat(result.err()).isEqualTo("Warning: the disk of web.1 is discarded\n");
  }

  @ParameterizedTest
  @CsvSource({
    "--trusted-proxy, 10.0.0.0/24, node w1",
    "--proxy-protocol-from, 10.1.0.11, node w1",
    "--trusted-proxy, 169.254.0.0/16, 169.254.64.0/18",
    "--trusted-proxy, '10.0.0.5,127.0.0.1',"
  })
  void trustingTheAddressesOfTasksWarns(String flag, String list, String included) {
    skein.on(
        "GET /nodes",
        """
        [{"Description":{"Hostname":"w1","DataPathAddr":"10.1.0.11"},"Status":{"Addr":"10.0.0.11"}},
         {"Description":{"Hostname":"local"},"Status":{"Addr":"127.0.0.1"}}]
        """);
    var result = skein.run("swarm", "update", flag, list);
    assertThat(result.code()).as(result.err()).isZero();
    if (included == null) {
      assertThat(result.err()).isEmpty();
    } else {
      assertThat(result.err()).startsWith("Warning: " + flag).contains(included).hasLineCount(1);
    }
  }

  @Test
  void scaleRefusesACountThatLooksRelative() {
    assertThat(skein.run(words("service scale -d web=+1")).err()).contains("give the new total");
    assertThat(skein.requestLines()).isEmpty();
  }

  @Test
  void theValueOfASwitchIsNoImage() {
    assertThat(
            skein.run(words("service create --detach true --name x --process -- sleep 9")).code())
        .isZero();
    assertThat(skein.body("POST"))
        .contains("\"Name\":\"x\"", "\"Command\":[\"sleep\"],\"Args\":[\"9\"]");
  }
}
