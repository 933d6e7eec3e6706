package dev.skein.cli.compose.read;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.compose.model.ComposeProject;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Single values: their long forms, their variables, and their errors.
class ComposeValuesTest extends ProjectFolder {
  @ParameterizedTest
  @CsvSource(
      delimiterString = " -> ",
      quoteCharacter = '`',
      textBlock =
          """
          ports: [22:22] -> [{mode:ingress,target:22,published:22,protocol:tcp}]
          ports: [80, 80, "80/tcp"] -> [{mode:ingress,target:80,protocol:tcp}]
          ports: ["[::1]::53/UDP"] -> [{mode:ingress,host_ip:::1,target:53,protocol:udp}]
          ports: [8000-8009:80] -> [{mode:ingress,target:80,published:8000-8009,protocol:tcp}]
          ports: [1-2:3-4] -> [{mode:ingress,target:3,published:1,protocol:tcp},\
          {mode:ingress,target:4,published:2,protocol:tcp}]
          volumes: ["./a/../b:/b/:ro,z"] -> [{type:bind,source:@/b,target:/b,read_only:true,bind:{selinux:z}}]
          volumes: [~/a:/a] -> [{type:bind,source:/home/me/a,target:/a,bind:{}}]
          volumes: [/data] -> [{type:volume,target:/data,volume:{}}]
          volumes: [{type: tmpfs, target: /t, tmpfs: {size: 1k, mode: 01777}}] -> [{type:tmpfs,target:/t,tmpfs:{size:1024,mode:1023}}]
          devices: [/dev/a] -> [{source:/dev/a,target:/dev/a,permissions:rwm}]
          build: app -> {context:@/app,dockerfile:Dockerfile}
          build: {context: "https://example.org/a.git", args: [HOME, UNSET]} -> {context:https://example.org/a.git,dockerfile:Dockerfile,args:{HOME:/home/me}}
          command: a 'b c' "d\\"e" f\\ g; h | i -> [a,b c,d\\e,f g;,h,|,i]
          command: "" -> []
          healthcheck: {test: a b, interval: 90s} -> {test:[CMD-SHELL,a b],interval:1m30s}
          environment: {A: yes, B: 0440, C: 1.10, D: 22:22, E: True, F: , G: "1.10"} -> {A:yes,B:288,C:1.1,D:22:22,E:true,F:null,G:1.10}
          environment: [A=b=c, HOME, A2=] -> {A:b=c,A2:,HOME:/home/me}
          extra_hosts: ["b:[::1]", a=10.0.0.1] -> [a=10.0.0.1,b=::1]
          extra_hosts: {a: [10.0.0.1, 10.0.0.2]} -> [a=10.0.0.1,a=10.0.0.2]
          ulimits: {nofile: 5, memlock: {soft: -1, hard: -1}} -> {memlock:{soft:-1,hard:-1},nofile:5}
          tty: yes -> true
          mem_limit: 1.5g -> 1610612736
          user: 0100 -> 0100
          dns: 10.0.0.1 -> [10.0.0.1]
          gpus: all -> [{count:-1}]
          x-skein: {a: [1, true]} -> {a:[1,true]}
          """)
  void aShortFormBecomesTheLongForm(String line, String printed) throws IOException {
    web(line);
    assertThat(at("services.web." + line.substring(0, line.indexOf(':')))).isEqualTo(printed);
  }

  @ParameterizedTest
  @CsvSource(
      delimiterString = " -> ",
      quoteCharacter = '`',
      textBlock =
          """
          $SET/${SET}x -> 1/1x
          ${EMPTY:-a}/${EMPTY-b}/${UNSET-c} -> a//c
          ${SET:+a}/${EMPTY:+b}/${EMPTY+c}/${UNSET+d} -> a//c/
          ${SET:?}/${EMPTY?} -> 1/
          ${UNSET:-${EMPTY:-${SET}}}x -> 1x
          ${UNSET:-{{.Task.Slot}}}/${SET:-{{.Task.Slot}}} -> {{.Task.Slot}}/1
          $$SET $1 a$ -> $$SET $$1 a$$
          """)
  void variablesAreReplaced(String written, String printed) throws IOException {
    write(".env", "SET=1\nEMPTY=\n");
    web("hostname: " + written);
    assertThat(at("services.web.hostname")).isEqualTo(printed);
    assertThat(problems.warnings()).isEmpty();
  }

  @Test
  void aModeIsOctalUnlessItIsAPlainDecimalNumber() throws IOException {
    for (var mode : List.of("0440", "0o440", "288", "'440'", "${UNSET:-0440}")) {
      write(
          "compose.yaml",
          "configs: {c: {content: a}}\n"
              + "services:\n"
              + " a:\n"
              + "  image: a\n"
              + "  configs:\n"
              + "  - source: c\n"
              + "    mode: "
              + mode);
      assertThat(at("services.a.configs")).isEqualTo("[{source:c,mode:0440}]");
    }
  }

  @Test
  void onlyBindsThatAreWrittenRelativelyAreMarked() throws IOException {
    web("volumes: [.:/a, ~:/b, {type: bind, source: c, target: /c}, /d:/d]");
    assertThat(ValueAccess.items(ValueAccess.child(valid().root(), "services", "web", "volumes")))
        .map(mount -> ValueAccess.text(mount, ComposeProject.RELATIVE))
        .containsExactly("true", "", "true", "");
  }

  @Test
  void envFilesHaveQuotesEscapesAndVariables() throws IOException {
    write(
        "a.env",
        """
        \uFEFF# comment\r
        export A = one # comment\r
        B="$A\\t\\$A \\"x\\"
        y" # comment
        C='$A\\n'
        D: ${UNSET:-a#b}
        HOME
        OWN=file
        """);
    write("raw.env", "R=\"$A\" # b\n");
    web(
        """
        environment: {OWN: service}
        env_file: [a.env, {path: raw.env, format: raw}, {path: none, required: false}]
        """);
    var all =
        ValueAccess.entries(ValueAccess.child(valid().root(), "services", "web", "environment"));
    assertThat(all.entrySet())
        .map(entry -> entry.getKey() + "=" + ValueAccess.text(entry.getValue()))
        .containsExactly(
            "A=one",
            "B=one\t$A \"x\"\ny",
            "C=$A\\n",
            "D=a#b",
            "HOME=/home/me",
            "OWN=service",
            "R=\"$A\" # b");
  }

  @Test
  void allErrorsComeAtOnceWithTheirPlaceAndTheirRemedy() throws IOException {
    web(
        """
        enviroment: []
        replicas: 2
        ports: [80:http, {published: 1}, 81]
        stop_grace_period: 10
        user: ${WHO:?name a user}
        hostname: ${a b}
        dns: {a: b}
        labels: [a: b]
        volumes: [data:/data]
        env_file: none.env
        tty: true
        tty: false
        """);
    assertThat(errors())
        .containsExactlyInAnyOrder(
            "compose.yaml:4: services.web.enviroment: unknown key: did you mean \"environment\"?",
            "compose.yaml:5: services.web.replicas: unknown key: it belongs directly below"
                + " \"deploy:\"",
            "compose.yaml:6: services.web.ports[0]: \"80:http\" is invalid: write"
                + " [[ADDRESS:]PUBLISHED:]TARGET[/tcp|udp|sctp] with ports up to 65535, such as"
                + " 8080:80",
            "compose.yaml:6: services.web.ports: \"target\" is missing: add it, with a whole"
                + " number, 0 or more",
            "compose.yaml:7: services.web.stop_grace_period: \"10\" is invalid: write a duration"
                + " such as 10s or 1m30s",
            "compose.yaml:8: services.web.user: the variable WHO is not set (name a user): set it"
                + " in the environment or in .env",
            "compose.yaml:9: services.web.hostname: \"${\" begins no variable: write ${NAME} or"
                + " ${NAME:-default}, or $$ for a dollar sign",
            "compose.yaml:10: services.web.dns: is a mapping: write a list, with \"- \" before each"
                + " item",
            "compose.yaml:11: services.web.labels[0]: write NAME=value, in quotes if it has \": \"",
            "compose.yaml:12: services.web.volumes: \"data\" is not declared: declare it under the"
                + " top-level key \"volumes\", or begin a path with ./",
            "compose.yaml:13: services.web.env_file: @/none.env: no such file",
            "compose.yaml:15: services.web.tty: is on line 14 already: keep one of the two");
    assertThat(
            ValueAccess.items(
                ValueAccess.child(
                    Objects.requireNonNull(load()).root(), "services", "web", "ports")))
        .map(port -> ValueAccess.text(port, "target"))
        .containsExactly("81");
  }

  @Test
  void noMessageQuotesAValueThatMayBeSecret() throws IOException {
    write(".env", "P=hunter2\nA=a$hunter2\nB=${hunter2\nhunter2 !\nC='hunter2\n");
    web(
        """
        ports: [$P]
        mem_limit: $P
        user: ${UNSET:?$P}
        command: a "$P
        labels: A=hunter2
        environment: {A: !hunter2 }
        """);
    assertThat(errors()).hasSize(9).noneMatch(error -> error.contains("hunter2"));
    assertThat(problems.warnings()).hasSize(1).noneMatch(warning -> warning.contains("hunter2"));
  }

  @Test
  void whatChangesAValueGetsAWarning() throws IOException {
    web("environment: {A: 1.10, B: $UNSET, C: $UNSET}");
    valid();
    assertThat(problems.warnings())
        .containsExactly(
            "compose.yaml:4: services.web.environment.A: YAML changes the spelling of this number:"
                + " put it in quotes",
            "compose.yaml:4: services.web.environment.B: the variable UNSET is not set, and counts"
                + " as empty");
  }

  @Test
  void anItemThatReplacesOneOfTheSameSourceGetsAWarning() throws IOException {
    write(
        "compose.yaml",
        """
        services: {web: {image: a, configs: [key, {source: key, target: /key}], dns: [a, a]}}
        configs: {key: {content: text}}
        """);
    valid();
    assertThat(problems.warnings())
        .singleElement()
        .asString()
        .contains("configs: replaces the item");
  }

  @Test
  void theDirectoryDoesNotStandInForANameWithAnError() throws IOException {
    write("compose.yaml", "name: ${STACK:?}\nservices: {web: {image: a}}");
    assertThat(load()).extracting("name").isEqualTo("");
    assertThat(errors()).singleElement().asString().contains("STACK is not set");
  }
}
