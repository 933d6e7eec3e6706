package dev.skein.api.dashboard;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.api.http.Head;
import org.junit.jupiter.api.Test;

class PageFilesTest {
  @Test
  void aBuildWithoutThePageSaysWhatToInstall() {
    assertThatThrownBy(() -> new PageFiles("/absent/").answer("/", Head.current()))
        .hasMessageContainingAll("left out", "Node.js 18", "npm");
  }
}
