package dev.skein.cli.command.stackimport;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import org.junit.jupiter.api.Test;

class ContainerKeysReaderTest {
  private static final String IMAGE =
      "{Cmd: [postgres], Entrypoint: [start], Env: ['PATH=/bin'], User: app, Labels: {maker: a}}";

  private static JsonObject json(String text) {
    return JsonParser.parseString(text).getAsJsonObject();
  }

  private static ContainerKeysReader reader(String config, String host) {
    var all = json(IMAGE);
    json("{Hostname: '0123456789ab', " + config + "}").asMap().forEach(all::add);
    var container = json("{Id: '0123456789abcdef', HostConfig: {" + host + "}}");
    container.add("Config", all);
    return new ContainerKeysReader(container, json(IMAGE));
  }

  @Test
  void whatTheImageAndDockerSayIsLeftOut() {
    var reader =
        reader(
            "Labels: {maker: a, 'com.docker.compose.project': shop}",
            "ShmSize: 67108864, Runtime: runc, MaskedPaths: [a], LogConfig: {Type: 'json-file'}");

    assertThat(reader.keys().json()).isEqualTo(new JsonObject());
    assertThat(reader.leftovers()).isEmpty();
  }

  @Test
  void theContainersOwnSettingsBecomeKeysAndDollarsStayText() {
    var reader =
        reader(
            "Entrypoint: null, Env: ['PATH=/bin', 'PRICE=$5'], StopTimeout: 90,"
                + " Healthcheck: {Test: [CMD, ok], Interval: 2000000000}",
            """
            NanoCpus: 1500000000, Memory: 1000, MemorySwap: 2000, Tmpfs: {'/run': 'size=1m'},
            PortBindings: {'53/udp': [{HostIp: '::1', HostPort: '53'}],
              '80/tcp': [{HostIp: '0.0.0.0', HostPort: '81'}, {HostIp: '::', HostPort: '81'}],
              '90/tcp': [{HostIp: '127.0.0.1', HostPort: ''}]}
            """);

    assertThat(reader.keys().json())
        .isEqualTo(
            json(
                """
                {entrypoint: [], command: [postgres], environment: {PRICE: '$$5'}, stop_grace_period: '90s',
                 healthcheck: {test: [CMD, ok], interval: '2s'}, mem_limit: 1000, cpus: '1.5',
                 ports: ['[::1]:53:53/udp', '81:80', '127.0.0.1::90'], tmpfs: ['/run:size=1m']}
                """));
    assertThat(reader.leftovers()).isEmpty();
  }

  @Test
  void settingsWithoutAKeyAreNamed() {
    var reader =
        reader(
            "Tty: false",
            "CpusetCpus: '0', LogConfig: {Type: loki}, DeviceRequests: [{Count: -1}]");
    var _ = reader.keys();

    assertThat(reader.leftovers())
        .containsExactlyInAnyOrder("CpusetCpus", "LogConfig.Type", "DeviceRequests.Count");
  }
}
