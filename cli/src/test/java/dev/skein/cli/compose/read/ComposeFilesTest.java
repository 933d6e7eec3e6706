package dev.skein.cli.compose.read;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Whole projects: finding, merging and checking their files, and the limits.
class ComposeFilesTest extends ProjectFolder {
  @Test
  void theUsualNamesAreFoundFromBelowWithTheirOverrideAndDotEnv() throws IOException {
    write("docker-compose.yml", "services: {web: {image: a, user: me}}");
    write("docker-compose.override.yml", "services: {web: {image: 'b:$TAG'}}");
    write(".env", "TAG=1");
    write("src/main.c", "");
    workingDirectory = "src";
    assertThat(at("services.web"))
        .isEqualTo("{command:null,entrypoint:null,image:b:1,networks:{default:null},user:me}");
    assertThat(valid().directory()).isEqualTo(folder());
    files.add("../docker-compose.yml");
    assertThat(at("services.web.image")).isEqualTo("a");
  }

  @Test
  void theEnvironmentWinsOverEnvFilesWhichMayNameTheFiles() throws IOException {
    write("a.yml", "services: {web: {image: '$A $B $C'}}");
    write("b.yml", "services: {debug: {image: a, profiles: [debug]}}");
    write(".env", "COMPOSE_FILE=a.yml:b.yml\nCOMPOSE_PROFILES=debug\nA=1\nB=1\nC=1");
    environment.put("A", "0");
    assertThat(at("services.web.image")).isEqualTo("0 1 1");
    assertThat(at("services.debug.image")).isEqualTo("a");
    write("b.env", "B=2");
    environment.put("COMPOSE_ENV_FILES", ".env,b.env");
    assertThat(at("services.web.image")).isEqualTo("0 2 1");
    envFiles.add("b.env");
    files.add("a.yml");
    assertThat(at("services.web.image")).isEqualTo("0 2 ");
  }

  @Test
  void theNameComesFromTheCommandTheEnvironmentTheFileOrTheDirectory() throws IOException {
    var service = "services: {web: {image: $COMPOSE_PROJECT_NAME}}\n";
    write("compose.yaml", service);
    assertThat(at("networks.default.name")).isEqualTo("shop_default");
    write("compose.yaml", service + "name: My ${WHAT:-Site}");
    assertThat(at("services.web.image")).isEqualTo("mysite");
    environment.put("COMPOSE_PROJECT_NAME", "other");
    assertThat(at("name")).isEqualTo("other");
    name = "Prod.1";
    assertThat(at("networks.default.name")).isEqualTo("Prod.1_default");
  }

  @Test
  void aLaterFileMergesByTheRulesOfEachKey() throws IOException {
    web(
        """
        command: [a, b]
        entrypoint: [a]
        environment: [A=1, B=1, C=1]
        ports: [80:80]
        volumes: [/a:/a, /b:/b]
        dns: [a, b]
        logging: {driver: a, options: {a: 1}}
        cap_add: [A]
        user: me
        """);
    write(
        "compose.override.yaml",
        """
        services:
          web:
            command: c
            entrypoint: null
            environment: {B: 2, C: !reset null}
            ports: [{target: 80, published: 80, mode: host}, 81]
            volumes: [/c:/a]
            dns: [b, c]
            logging: {driver: b}
            cap_add: !override [B]
            user: !reset
        """);
    assertThat(at("services.web"))
        .isEqualTo(
            "{cap_add:[B],command:[c],dns:[a,b,c],entrypoint:null,environment:{A:1,B:2},image:a,"
                + "logging:{driver:b},networks:{default:null},"
                + "ports:[{mode:host,target:80,published:80,protocol:tcp},{mode:ingress,target:81,protocol:tcp}],"
                + "volumes:[{type:bind,source:/c,target:/a,bind:{}},{type:bind,source:/b,target:/b,bind:{}}]}");
  }

  @Test
  void aSecretReplacesOnlyTheOneInTheSameFile() throws IOException {
    web("secrets: [a, {source: a, target: /a}]");
    write(
        "compose.override.yml",
        """
        services: {web: {secrets: [{source: b, target: /run/secrets/a}]}}
        secrets: {a: {external: true}, b: {external: true}}
        """);
    assertThat(at("services.web.secrets"))
        .isEqualTo("[{source:b,target:/run/secrets/a},{source:a,target:/a}]");
  }

  @Test
  void anExtendedServiceKeepsThePathsOfItsFile() throws IOException {
    write(
        "lib/base.yml",
        """
        x-user: &user {user: me}
        services:
          root: {<<: *user, build: app, labels: [a=1, b=1]}
          base: {extends: root, tty: true}
        """);
    web("extends: {file: lib/base.yml, service: base}\nlabels: {b: 2}\ntty: !reset");
    assertThat(at("services"))
        .isEqualTo(
            "{web:{build:{context:@/lib/app,dockerfile:Dockerfile},command:null,entrypoint:null,"
                + "image:a,labels:{a:1,b:2},networks:{default:null},user:me}}");
  }

  @Test
  void anIncludedProjectHasItsOwnDirectoryAndVariables() throws IOException {
    write(
        "db/compose.yaml",
        """
        name: ignored
        services: {db: {image: '$A $B', build: {}, secrets: [key]}}
        secrets: {key: {environment: KEY}}
        """);
    write("db/.env", "A=inner\nB=inner\nKEY=hunter2");
    write(".env", "A=outer");
    write("compose.yaml", "include: [db/compose.yaml]\nservices: {db: {user: '${B:-me}'}}");
    assertThat(at("services.db.image")).isEqualTo("outer inner");
    assertThat(at("services.db.user")).isEqualTo("me");
    assertThat(at("services.db.build.context")).isEqualTo("@/db");
    assertThat(at("secrets")).isEqualTo("{key:{name:shop_key,environment:KEY}}");
    assertThat(valid().variables()).containsEntry("KEY", "hunter2");
    write("b.env", "B=given");
    write(
        "compose.yaml",
        "include: [{path: db/compose.yaml, env_file: b.env, project_directory: .}]");
    assertThat(at("services.db.image")).isEqualTo("outer given");
    assertThat(at("services.db.build.context")).isEqualTo("@");
  }

  @Test
  void aProfileIsActiveIfItOrOneOfItsServicesIsNamed() throws IOException {
    write(
        "compose.yaml",
        """
        services:
          web: {image: a, depends_on: {debug: {condition: service_started, required: false}}}
          debug: {image: a, profiles: [debug], volumes: [data:/data]}
        volumes: {data: }
        """);
    assertThat(List.of(at("services.debug"), at("services.web.depends_on"), at("volumes")))
        .containsOnly("none");
    services.add("debug");
    assertThat(at("volumes")).isEqualTo("{data:{name:shop_data}}");
    services.set(0, "debgu");
    assertThat(errors())
        .containsExactly("compose.yaml: has no service \"debgu\": did you mean \"debug\"?");
    services.clear();
    profiles.add("*");
    assertThat(at("services.debug.image")).isEqualTo("a");
  }

  @Test
  void referencesMustLeadSomewhereAndNotInACircle() throws IOException {
    write(
        "compose.yaml",
        """
        include: [compose.yaml]
        services:
          a: {image: a, depends_on: [b, none, off], networks: [frnot]}
          b: {image: a, links: [a], cpus: 1, extends: b}
          off: {image: a, profiles: [off]}
          c: {user: me}
        networks: {front: }
        secrets: {key: {}}
        """);
    assertThat(errors())
        .containsExactly(
            "compose.yaml:1: include: @/compose.yaml includes itself: end the circle",
            "compose.yaml:4: services.b.extends: forms a circle, or a chain of more than 32"
                + " services",
            "compose.yaml:3: services.a.networks: \"frnot\" is not declared: did you mean"
                + " \"front\"?",
            "compose.yaml:3: services.a.depends_on: there is no service \"none\": remove it, or add"
                + " the service",
            "compose.yaml:3: services.a.depends_on: \"off\" is in no active profile: add --profile,"
                + " or \"required: false\"",
            "compose.yaml:6: services.c: has no image: add \"image\" or \"build\"",
            "compose.yaml:4: services.b.depends_on: closes the circle a -> b -> a: remove one"
                + " dependency",
            "compose.yaml:8: secrets.key: write exactly one of file, environment and \"external:"
                + " true\"");
  }

  @Test
  void whatDockersStackCommandIgnoresIsOnlyAWarning() throws IOException {
    write(
        "compose.yaml",
        """
        version: "3.8"
        services:
          web: {image: a, depends_on: [web], links: [elsewhere], networks: [old], cgroupns_mode: host}
        networks:
          old: {external: {name: proxy}, driver: overlay}
        """);
    assertThat(at("networks")).isEqualTo("{old:{name:proxy,ipam:{},external:true}}");
    assertThat(at("services.web"))
        .isEqualTo("{cgroup:host,command:null,entrypoint:null,image:a,networks:{old:null}}");
    assertThat(problems.warnings()).hasSize(3);
  }

  @Test
  void withoutInterpolationTheVariablesSurvivePrinting() throws IOException {
    web(
        """
        ports: ["${PORT}:80"]
        volumes: ["${DATA}:/data"]
        environment: ["A=$$b", "${NAME}=1", HOME]
        deploy: {replicas: "${N}"}
        """);
    environment.putAll(Map.of("PORT", "1", "DATA", "/d", "NAME", "B", "N", "2"));
    var direct = at("services");
    skipInterpolation = true;
    assertThat(at("services.web.deploy.replicas")).isEqualTo("${N}");
    write("compose.yaml", ProjectPrinter.yaml(valid(), false));
    skipInterpolation = false;
    assertThat(at("services")).isEqualTo(direct);
  }

  @Test
  void onlyRegularFilesAreReadButDotEnvMayBeADirectory() throws IOException {
    write(".env/bin/python", "");
    web("env_file: [/dev/zero, .env, /dev/null]");
    assertThat(errors())
        .containsExactly(
            "compose.yaml:4: services.web.env_file: /dev/zero is a device, a pipe or a socket: name"
                + " a regular file",
            "compose.yaml:4: services.web.env_file: @/.env is a directory: name a file");
    files.add("none.yml");
    assertThat(errors()).containsExactly("none.yml: no such file");
  }

  @Test
  void noBreakSpacesAreNamed() throws IOException {
    web("user:\u00a0me\ntty: true");
    assertThat(errors()).singleElement().asString().endsWith("no-break space on line 4");
    web("\u00a0user: me");
    assertThat(errors()).singleElement().asString().endsWith("replace its no-break spaces");
  }

  @Test
  void growthHasLimits() throws IOException {
    web("ports: [1-1024, 1-1025]\nuser: " + "${A:-".repeat(33) + "}".repeat(33));
    assertThat(errors()).hasSize(2);
    web("user: $A$A");
    write(".env", "A=x\n" + "A=$A$A\n".repeat(20));
    assertThat(errors()).singleElement().asString().endsWith("longer than 1048576 characters");
    web("dns: [" + "$A, ".repeat(16) + "]");
    assertThat(errors()).singleElement().asString().contains("more than 16777216 characters");
    write(".env", "");
    for (var i = 0; i < 40; i++) {
      write(i + ".yml", "include: [%1$d.yml]".formatted(i + 1));
    }
    write("compose.yaml", "include: [0.yml]");
    assertThat(errors()).containsExactly("31.yml:1: include: is nested deeper than 32 files");
    write("compose.yaml", "include: [" + ".env, ".repeat(LoadContext.FILES_MAX) + "]");
    assertThat(errors()).singleElement().asString().contains("more than 1000 files");
  }
}
