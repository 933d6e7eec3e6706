package dev.skein.cli.command.service;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.command.CommandLineFixture;
import java.io.IOException;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ContainerFlagsTest {
  private static final String SERVICE =
      """
      {"ID": "s1", "Version": {"Index": 7}, "Spec": {"Name": "web",
       "TaskTemplate": {"ContainerSpec": {"Hosts": ["10.0.0.1 a b", "::1 a"]}}}}
      """;

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          a          | ["10.0.0.1 b"]
          a:10.0.0.1 | ["10.0.0.1 b","::1 a"]
          a=[::1]    | ["10.0.0.1 a b"]
          """)
  void removingAHostKeepsTheOtherNamesOfItsLine(String gone, String left) throws IOException {
    try (var skein = new CommandLineFixture()) {
      skein.on("GET /services/web", SERVICE).on("POST /services/s1/update", "{}");
      assertThat(skein.run("service", "update", "-d", "--host-rm", gone, "web").err()).isEmpty();
      assertThat(skein.body("POST")).contains("\"Hosts\":" + left);
    }
  }
}
