package dev.skein.api.dashboard;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.api.http.RequestHead;
import org.junit.jupiter.api.Test;

class PageFilesTest {
  @Test
  void aBuildWithoutThePageSaysWhatToInstall() {
    assertThatThrownBy(() -> new PageFiles("/absent/").answer("/", RequestHead.current()))
        .hasMessageContainingAll("left out", "Node.js 26", "npm");
  }
}
