package dev.skein.cli.compose.export;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonArray;
import dev.skein.api.json.ProtoJson;
import dev.skein.cli.command.CommandLineFixture;
import dev.skein.cli.compose.convert.ConvertedStack;
import dev.skein.cli.compose.model.Diagnostics;
import dev.skein.cli.compose.read.ComposeFiles;
import dev.skein.cli.compose.read.ComposeOptions;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.StackContent;
import dev.skein.proto.v1.StackStatus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StackExporterTest {
  private CommandLineFixture cli;

  @BeforeEach
  void start() throws IOException {
    cli = new CommandLineFixture().on("GET /info", "{}");
    List.of("networks", "secrets", "configs").forEach(kind -> cli.on("GET /" + kind + "?", "[]"));
  }

  @AfterEach
  void stop() throws IOException {
    cli.close();
  }

  private static StackContent convert(Path project, String text) throws IOException {
    Files.writeString(project.resolve("compose.yaml"), text);
    var problems = new Diagnostics();
    var loaded = ComposeFiles.load(ComposeOptions.in(project, Map.of()), problems);
    assertThat(problems.errors()).isEmpty();
    var content = ConvertedStack.of(Objects.requireNonNull(loaded), problems).content();
    assertThat(problems.errors()).isEmpty();
    return content;
  }

  /// Lets the daemon answer as if the stack ran, with names for ids.
  private void serve(StackContent content) {
    var services = new JsonArray();
    for (var each : content.getServicesList()) {
      var spec = each.getSpec().toBuilder();
      var container = spec.getTaskTemplateBuilder().getContainerSpecBuilder();
      container
          .getConfigsBuilderList()
          .forEach(config -> config.setConfigId(config.getConfigName()));
      services.add(ProtoJson.toJson(Service.newBuilder().setSpec(spec).build()));
    }
    var status = StackStatus.newBuilder().addAllOrder(content.getServicesList()).build();
    cli.on("GET /services", services.toString());
    cli.on("GET /skein/v1/stacks/shop/status", ProtoJson.toJson(status).toString());
    for (var name : List.of("host", "back")) {
      cli.on("GET /networks/" + name, "{\"Name\": \"" + name + "\"}");
    }
    for (var network : content.getNetworksList()) {
      cli.on("GET /networks/" + network.getName(), ProtoJson.toJson(network).toString());
    }
    for (var spec : content.getConfigsList()) {
      var config = Config.newBuilder().setSpec(spec).build();
      cli.on("GET /configs/" + spec.getName(), ProtoJson.toJson(config).toString());
    }
  }

  @Test
  void aProcessThatOnlyItsImageNamesIsExportedAsAProcess(@TempDir Path project) throws IOException {
    var original =
        convert(
            project, "{name: shop, services: {web: {command: [w], x-skein: {runtime: process}}}}");
    var answered = original.toBuilder();
    var task = answered.getServicesBuilder(0).getSpecBuilder().getTaskTemplateBuilder();
    task.clearRuntime().getContainerSpecBuilder().setImage("skein/process");
    serve(answered.build());

    var export = cli.run("stack", "export", "shop");

    assertThat(export.err()).isEmpty();
    assertThat(export.out()).contains("runtime: process").doesNotContain("network_mode");
    assertThat(convert(project, export.out())).isEqualTo(original);
  }

  @Test
  void theStacksBackupsStayAtTheTopLevel(@TempDir Path project) throws IOException {
    var original =
        convert(
            project,
            """
            name: shop
            x-skein: {backup: {schedule: "@daily", keep: {daily: 7}}}
            services:
              cache: {image: a:1, restart: always, x-skein: {backup: false}}
              db: {image: a:1, restart: always, x-skein: {backup: {command: dump}}}
              web: {image: a:1, restart: always, volumes: ["/srv/a:/a"], x-skein: {backup: {exclude: [/a]}}}
            """);
    serve(original);

    var export = cli.run("stack", "export", "shop");

    assertThat(export.err()).isEmpty();
    assertThat(convert(project, export.out())).isEqualTo(original);
  }

  @Test
  void aLanKeepsItsSubnetEvenInTheClustersPool(@TempDir Path project) throws IOException {
    var original =
        convert(
            project,
            """
            name: shop
            services:
              dns:
                image: pihole/pihole:6
                mac_address: 00:11:22:33:44:55
                networks: {default: {}, lan: {ipv4_address: 10.0.5.53}}
            networks:
              lan:
                driver: macvlan
                driver_opts: {parent: eth0.20}
                ipam: {config: [{subnet: 10.0.5.0/24, gateway: 10.0.5.254}]}
            """);
    assertThat(original.getServices(0).getSpec().getTaskTemplate().getNetworksList())
        .extracting(each -> each.getMacAddress())
        .containsExactly("", "00:11:22:33:44:55");
    assertThat(original.getNetworks(1).getDriver()).isEqualTo("macvlan");
    serve(original);

    var export = cli.run("stack", "export", "shop");

    assertThat(export.err()).isEmpty();
    assertThat(convert(project, export.out())).isEqualTo(original);
  }

  @Test
  void anExportConvertsToTheSameStackWithoutItsSecrets(@TempDir Path top) throws IOException {
    var project = top.resolve("project");
    Files.writeString(
        Files.createDirectories(project.resolve("site")).resolve("index.html"), "hush");
    var original =
        convert(project, Files.readString(Path.of("src/test/resources/export/compose.yaml")));
    serve(original);

    var export = cli.run("stack", "export", "shop");

    assertThat(export.code()).isZero();
    assertThat(export.err())
        .contains("another cluster needs: shop_key", "project's directory, " + project)
        .doesNotContain("can't say", "replaces");
    assertThat(export.out())
        .contains("  web.site:\n", "./site:/www:ro", "- key\n", "content: |\n      server {\n")
        .doesNotContain("hush", "shop_web", "com.docker");
    var again = convert(project, export.out());
    assertThat(again.getServicesList())
        .containsExactlyInAnyOrderElementsOf(original.getServicesList());
    assertThat(again.toBuilder().clearServices().build())
        .isEqualTo(original.toBuilder().clearServices().clearSecrets().build());
  }

  @Test
  void jobsAndStepsConvertToTheSameStack(@TempDir Path project) throws IOException {
    var original =
        convert(
            project,
            """
            name: shop
            services:
              web:
                image: web:1
                restart: always
                umask: 0
                user: app
                entrypoint: [serve]
                environment: {A: "1", B: "2"}
                volumes: [data:/data:ro]
                mem_limit: 1g
                networks: {default: {use_service_name_alias: false, aliases: [site]}}
                pre_start:
                  - {command: a, volumes: [data:/data, own:/own], mem_limit: 2g, umask: 077}
                  - {image: b:1, entrypoint: !reset null, environment: {A: !reset null}, network_mode: host}
                  - {command: c, user: !reset null, networks: [inner], environment: {C: $$x}}
              db:
                image: db:1
                restart: always
                entrypoint: [wrap]
                volumes: [own:/own]
                pre_start: [{command: a, entrypoint: [wrap]}]
              cron: {image: a:1, restart: on-failure, x-skein: {schedule: "@daily"}}
            jobs:
              dump: {image: a:1, cpus: 0.5, depends_on: [web], triggers: {manual: true}}
              load: {image: a:1, command: echo $$A, depends_on: [dump], triggers: {manual: true}}
              report:
                image: a:1
                x-skein: {schedule: {timeout: 1h}}
                triggers:
                  manual: false
                  schedule: [{cron: "0 3 * * *", timezone: Asia/Tokyo, concurrency: queue, missed_fires: skip}]
            volumes: {data: , own: }
            networks: {inner: }
            """);
    serve(original);

    var export = cli.run("stack", "export", "shop");

    assertThat(export.err()).isEmpty();
    assertThat(export.out())
        .containsSubsequence("  cron:", "jobs:", "  dump:", "manual: true", "  report:", "skip");
    assertThat(convert(project, export.out()).getServicesList())
        .containsExactlyInAnyOrderElementsOf(original.getServicesList());
  }

  @Test
  void aGeneratedSecretStaysGenerated(@TempDir Path project) throws IOException {
    var original =
        convert(
            project,
            """
            name: shop
            services: {db: {image: postgres, secrets: [key]}}
            secrets: {key: {x-skein: {generate: true}}}
            """);
    serve(original);
    cli.on("GET /secrets?", "[{\"Spec\": {\"Name\": \"shop_key\", \"Generate\": true}}]");

    var export = cli.run("stack", "export", "shop");

    assertThat(export.err()).doesNotContain("another cluster needs");
    assertThat(convert(project, export.out()).getSecretsList())
        .isEqualTo(original.getSecretsList());
  }

  @Test
  void defaultsAreLeftOutAndWhatNoFileCanSayIsNamed() {
    cli.on(
        "GET /services",
        """
        [{"Spec": {"Name": "shop_web", "Mode": {"Replicated": {"Replicas": 1}},
          "EndpointSpec": {"Mode": "vip"},
          "UpdateConfig": {"Parallelism": 1, "FailureAction": "pause", "Order": "stop-first"},
          "TaskTemplate": {"Runtime": "container", "ForceUpdate": 2,
            "RestartPolicy": {"Condition": "any", "Delay": 5000000000, "MaxAttempts": 0},
            "Networks": [{"Target": "n", "Aliases": ["web"]}],
            "ContainerSpec": {"Image": "web", "Isolation": "default", "StopGracePeriod": 10000000000,
              "Privileges": {"CredentialSpec": {"File": "spec.json"}},
              "Mounts": [{"Type": "npipe"}],
              "Configs": [{"ConfigID": "c", "ConfigName": "shop_icon", "File": {"Name": "/icon"}}]}}}}]
        """);
    var labels = "\"Labels\": {\"com.docker.stack.namespace\": \"shop\"}";
    cli.on("GET /configs/c", "{\"Spec\": {\"Data\": \"/wA=\", " + labels + "}}");
    cli.on("GET /secrets?", "[{\"Spec\": {\"Name\": \"shop_old\"}}]");
    cli.on(
        "GET /networks/n",
        "{\"Name\": \"shop_default\", \"IPAM\": {\"Config\": [{\"Subnet\": \"10.0.3.0/24\"}]}, "
            + labels
            + "}");

    var export = cli.run("stack", "export", "shop");

    assertThat(export.out())
        .isEqualTo(
            """
            name: shop
            services:
              web:
                image: web
                configs:
                  - source: icon
                    target: /icon
                restart: always
            configs:
              icon:
                external: true
                name: shop_icon
            """);
    assertThat(export.code()).isOne();
    assertThat(export.err())
        .contains(
            "Privileges.CredentialSpec.File",
            "Mounts.Type",
            "shop_icon is no text",
            "left out: shop_old");
  }
}
