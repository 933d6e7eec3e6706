package dev.skein.manager.image.outdated;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.image.outdated.VersionTag.Updates;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class VersionTagTest {
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          16.3-alpine | 16.4-alpine 16.10-alpine 17.0-alpine 18.1-alpine | 16.10-alpine | 18.1-alpine
          16.3-alpine | 16.4 16.4-bookworm 17-alpine 16.4.1-alpine 16.2-alpine | '' | ''
          16          | 15 16 16.4 17 latest                   | ''          | 17
          5.2.3       | 5.2.4 6.0.0 14.3.9 20.04.1             | 5.2.4       | 6.0.0
          8-jre       | 11-jre 17-jre 21-jre 25-jre            | ''          | 25-jre
          9           | 10 20240329                            | ''          | 10
          v1.2.3      | v1.2.4 1.2.5 v1.3.0-rc1 v2.0.0-beta.1  | v1.2.4      | ''
          1.3.0-rc.9  | 1.3.0-rc.10 1.3.0-beta.11              | 1.3.0-rc.10 | ''
          2.14-pg16   | 2.15-pg16 2.16-pg17                    | 2.15-pg16   | ''
          7.2-debian-12-r9 | 7.2-debian-12-r10 7.3-debian-13-r0 | 7.2-debian-12-r10 | ''
          server-b4567 | server-b4570                          | ''          | server-b4570
          22.04       | 22.4 24.04                             | ''          | 24.04
          bookworm-20240110 | bookworm-20250203 trixie-20250301 | bookworm-20250203 | ''
          RELEASE.2024-01-05T22-17-24Z | RELEASE.2024-02-01T01-00-00Z | RELEASE.2024-02-01T01-00-00Z | ''
          """)
  void anUpdateHasTheSameForm(String tag, String others, String newer, String newerMajor) {
    assertThat(VersionTag.parse(tag).orElseThrow().updates(List.of(others.split(" ", -1))))
        .isEqualTo(new Updates(newer, newerMajor));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "latest",
        "stable-alpine",
        "3a36a6d",
        "sha-1234567",
        "99999999999999999999",
        "a123456",
        "sha-fe12345",
        "main-gc123456-arm64",
        "pr-42",
        "web-mr7"
      })
  void namesAndCommitHashesAreNoVersions(String tag) {
    assertThat(VersionTag.parse(tag)).isEmpty();
  }
}
