package dev.skein.system.released;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class ChangelogEntryTest {
  private static final List<String> FLAG = List.of("skein stack rm --volumes: switch");

  private static ChangelogEntry entry(String text) {
    return ChangelogEntry.top("# Changelog\n\n## Unreleased\n\n### Upgrading\n\n- " + text + "\n");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          skein stack rm --volumes: switch      | stack rm --volumes   | --volumes-from
          skein stack rm -v: --volumes          | -v                   | --v
          skein stack deploy --pull=never       | never                | always
          skein stack deploy --pull: policy     | --pull=always        | pull_policy
          skein node ls, arguments: 0           | skein node ls        | skein node
          skein node list: ls                   | node list            | node ls
          skein chaos inject task.kill          | task.kill            | skein
          exit code 124: UNKNOWN                | 124                  | 1240
          GET /nodes/{name}                     | GET /nodes/{id}      | GET /nodes/{id}/stats
          Stack.DefaultsLevel: number           | DefaultsLevel        | Defaults
          Stack.Name is never omitted           | Stack.Name           | Names
          NodeCondition.Reason = "fails"        | fails                | fail
          field skein.v1.Link.mtu = 4: uint32   | mtu                  | Link
          /info.Swarm.Labels[]: string          | Swarm.Labels         | Swarm
          SKEIN_HOST                            | SKEIN_HOST=ssh://m1  | SKEIN_HOSTS
          SKEIN_PORT_                           | SKEIN_PORT_80        | SKEIN_PORT
          skein_problems{type}                  | skein_problems       | skein_problems_total
          """)
  void aChangePassesOnlyWithItsName(String recorded, String name, String otherName) {
    var lost = List.of(recorded);

    assertThat(entry("`" + name + "` has changed.").unannounced(lost, List.of())).isEmpty();
    assertThat(entry("`" + otherName + "` has changed.").unannounced(lost, List.of()))
        .isEqualTo(lost);
  }

  @Test
  void anUnchangedEntryAndAnAdditionNeedNoMention() {
    var today = List.of(FLAG.getFirst(), "skein stack rm --force: switch");

    assertThat(entry("Nothing.").unannounced(FLAG, today)).isEmpty();
  }

  @Test
  void aNameOutsideBackticksDoesNotCount() {
    assertThat(entry("`a` lost --volumes and `b`.").unannounced(FLAG, List.of())).isEqualTo(FLAG);
  }

  @Test
  void aNameInTheEntryOfAnEarlierReleaseDoesNotCount() {
    var changelog = entry("Nothing.\n\n## 0.9.0\n\n- `--volumes` is new.");

    assertThat(changelog.unannounced(FLAG, List.of())).isEqualTo(FLAG);
  }

  @Test
  void theNameOfACommandCoversItsFlagsOnlyIfTheCommandIsGone() {
    var changelog = entry("`stack\n  rm` has changed.");

    assertThat(changelog.unannounced(FLAG, List.of("skein stack rmdir, arguments: 1"))).isEmpty();
    assertThat(changelog.unannounced(FLAG, List.of("skein stack rm, arguments: 1")))
        .isEqualTo(FLAG);
  }
}
