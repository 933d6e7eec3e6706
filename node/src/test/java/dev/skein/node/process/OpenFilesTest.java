package dev.skein.node.process;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class OpenFilesTest {
  @ParameterizedTest
  @ValueSource(ints = {512, 700, 1024, 4096, 20_000, 1_048_576, Integer.MAX_VALUE})
  void clientsNeverGetWhatTheDaemonNeedsItself(int limit) throws IOException {
    var files = OpenFiles.of(limit);
    assertThat((long) files.mesh() + files.reserve()).isEqualTo(limit);
    assertThat(files.mesh()).isGreaterThanOrEqualTo(128);
    // 100 are open in an idle manager, 64 for what it has to write at any moment.
    assertThat(files.reserve() - files.apiConnections() - 2 * files.rpcConnections())
        .isGreaterThanOrEqualTo(164);
  }

  @Test
  void aManagerWithTwentyThousandFilesTakesAThousandNodes() throws IOException {
    assertThat(OpenFiles.of(20_000).rpcConnections()).isEqualTo(1_154);
  }

  @Test
  void aLimitThatIsTooLowIsRefusedWithWhatToDo() {
    assertThatThrownBy(() -> OpenFiles.of(256))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("only 256 files")
        .hasMessageContaining("at least 512")
        .hasMessageContaining("LimitNOFILE=");
  }

  @Test
  void theSoftLimitIsRead() throws IOException {
    var text =
        """
        Limit                     Soft Limit           Hard Limit           Units
        Max processes             62835                62835                processes
        Max open files            %s                 524288               files
        """;
    assertThat(OpenFiles.parse(text.formatted("1024"))).isEqualTo(1024);
    assertThat(OpenFiles.parse(text.formatted("unlimited"))).isEqualTo(Integer.MAX_VALUE);
    assertThatThrownBy(() -> OpenFiles.parse("")).hasMessageContaining("Max open files");
  }
}
