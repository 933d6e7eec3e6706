package dev.skein.cli.command;

import static dev.skein.cli.command.CommandLineFixture.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.train.FakeDaemon.Answer;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Which command lines accept a loss that the leader has refused.
class LossConsentTest {
  private static final String SERVICE =
      """
      {"ID": "s1", "Version": {"Index": 1}, "Spec": {"Name": "web", "Mode": {"Replicated": {}},
        "TaskTemplate": {"ContainerSpec": {"Image": "app", "Env": ["KEY=a", "KEY2=b"]}},
        "Standby": {"Failover": true}, "VolumeBackup": {"Schedule": "@daily", "Include": ["/a"]},
        "Routes": [
          {"Host": "a.test", "TargetPort": 80, "BasicAuthSecret": "users", "Allow": ["10.0.0.1"]},
          {"Host": "b.test", "TargetPort": 80, "BasicAuthSecret": "users"}]}}
      """;

  private final AtomicInteger attempts = new AtomicInteger();

  /// The leader refuses the first attempt.
  private CommandLineFixture refusing(String type, String subject, boolean needsConsent)
      throws IOException {
    var refusal =
        """
        {"message": "refused", "review": {"Losses": [
          {"ID": "l1", "Type": "%s", "Subject": "%s", "Text": "it is lost"%s}]}}
        """
            .formatted(type, subject, needsConsent ? ", \"NeedsConsent\": true" : "");
    return new CommandLineFixture()
        .on("GET /services/web", SERVICE)
        .on("POST /skein/v1/services/s1/preview", "{\"Warnings\": [\"it is lost\"]}")
        .on(
            "POST /services/",
            () ->
                attempts.incrementAndGet() == 1
                    ? Answer.json(409, refusal)
                    : Answer.json(200, "{}"));
  }

  @Test
  void closingExceptionsNeedsConsentForAPortAndFailsIfOneRemains() throws IOException {
    var refusal =
        """
        {"message": "refused", "review": {"Losses": [
          {"ID": "l1", "Type": "access", "Text": "port 80 closes", "NeedsConsent": true}]}}
        """;
    var done = "{\"Settled\": 2, \"Remaining\": 1, \"Warnings\": [\"web is on the host network\"]}";
    try (var skein =
        new CommandLineFixture()
            .on(
                "POST /skein/v1/exceptions/settle",
                () ->
                    attempts.incrementAndGet() <= 2
                        ? Answer.json(409, refusal)
                        : Answer.json(200, done))) {
      assertThat(skein.run(words("swarm exceptions web")).err()).contains("confirm nor close");
      assertThat(skein.run(words("swarm exceptions close")).code()).isEqualTo(1);
      assertThat(attempts).hasValue(1);

      var result = skein.run(words("swarm exceptions close --accept-losses access"));

      assertThat(result.out()).contains("Closed 2 exceptions");
      assertThat(result.err()).contains("web is on the host network", "could not be closed");
      assertThat(result.code()).isEqualTo(1);
    }
  }

  @Test
  void addingAnExceptionAlsoConfirmsIt() throws IOException {
    try (var skein =
        new CommandLineFixture()
            .on("GET /services/web", SERVICE)
            .on("POST /services/", "{}")
            .on(
                "POST /skein/v1/exceptions/settle",
                () -> {
                  attempts.incrementAndGet();
                  return Answer.json(403, "{\"message\": \"only an admin may\"}");
                })) {
      var result = skein.run(words("service update -d --task-firewall-allow-add metadata web"));

      assertThat(attempts).hasValue(1);
      assertThat(result.code()).as("a deployer's update stands: %s", result.err()).isZero();
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          password | a.test | --route-set a.test,no-basic-auth | true
          password | a.test | --route-add a.test:80 | false
          password | a.test | --route-add a.test:80 --force | false
          password | a.test | --route-add a.test:80 --constraint-add node.role==worker | false
          password | a.test | --route-add a.test:80 --accept-losses tls | false
          password | a.test | --route-add a.test:80 --accept-losses tls,password | true
          password | a.test | --route-add a.test:80 --strict --accept-losses password | true
          password | b.test | --route-set a.test,no-basic-auth --route-add b.test:80 | false
          password | a.test | --route-rm a.test | false
          address-list | a.test | --route-add a.test:80,allow=10.0.0.0/8 | true
          address-list | a.test | --route-add a.test:80,basic-auth=users | false
          tls | a.test | --route-add a.test:80,tls=off | true
          public-port | web | --publish-add published=80,target=80,allow=10.0.0.0/8 | true
          public-port | web | --publish-add 80:80 | false
          backup | web | --backup-rm | true
          backup | web | --backup-schedule= | true
          backup | web | --backup-include-rm /a | true
          standby | web | --standby=false | true
          standby | web | --standby-failover=false | true
          standby | web | --backup-rm | false
          data | /data | --mount-rm /data | true
          data | /data | --mount-rm /logs | false
          empty-variable | KEY | --env-add KEY= | true
          empty-variable | KEY | --env-add KEY2= --env-add KEY | false
          """)
  void aScriptAcceptsOnlyWhatItsFlagsName(
      String type, String subject, String flags, boolean isAccepted) throws IOException {
    try (var skein = refusing(type, subject, true)) {
      var result = skein.run(words("service update -d " + flags + " web"));

      assertThat(result.code()).as(result.err()).isEqualTo(isAccepted ? 0 : 1);
      assertThat(attempts).hasValue(isAccepted ? 2 : 1);
    }
  }

  @Test
  void aNewServiceCanAcceptALoss() throws IOException {
    try (var skein = refusing("password", "a.test/x", true)) {
      var line = "service create -d --accept-losses password --route a.test/x:80 app";

      assertThat(skein.run(words(line)).code()).isZero();
      assertThat(attempts).hasValue(2);
    }
  }

  @ParameterizedTest
  @CsvSource({"-d,0", "-d --strict,1"})
  void aLeaderOfThePreviousReleaseHasOnlyAdvisoryLosses(String flags, int code) throws IOException {
    try (var skein = refusing("public-port", "web", false)) {
      var result = skein.run(words("service update --publish-add 80 " + flags + " web"));

      assertThat(result.code()).isEqualTo(code);
    }
  }

  @Test
  void aMistypedTypeIsAnError() throws IOException {
    try (var skein = new CommandLineFixture()) {
      var result = skein.run(words("service update --accept-losses pasword web"));

      assertThat(result.err()).contains("pasword", "password, login, address-list");
      assertThat(skein.requestLines()).isEmpty();
    }
  }
}
