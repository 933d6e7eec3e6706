package dev.skein.cli.yaml;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.snakeyaml.engine.v2.nodes.MappingNode;
import org.snakeyaml.engine.v2.nodes.ScalarNode;

/// An update of the YAML library must not change these values.
class BlockScalarTest {
  private static String firstValue(String text) throws Exception {
    var root = (MappingNode) YamlDocument.parse(text);
    return ((ScalarNode) root.getValue().getFirst().getValueNode()).getValue();
  }

  @Test
  void aFileWithoutAFinalNewlineGetsNone() throws Exception {
    assertThat(firstValue("password: |\n  secret")).isEqualTo("secret");
  }

  @Test
  void aBlockOfBlankLinesIsEmpty() throws Exception {
    assertThat(firstValue("  command: >-\n     \n\n  image: web\n")).isEmpty();
  }
}
