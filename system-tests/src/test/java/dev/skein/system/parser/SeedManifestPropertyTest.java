package dev.skein.system.parser;

import static dev.skein.system.parser.Texts.all;
import static dev.skein.system.parser.Texts.several;
import static dev.skein.system.parser.Texts.word;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.model.stack.SeedManifests;
import dev.skein.proto.v1.SeedManifest;
import java.io.IOException;
import net.jqwik.api.Arbitrary;

/// Libraries read a manifest's bytes. The paths in a manifest are ours to check.
class SeedManifestPropertyTest extends ParserProperties {
  @Override
  Arbitrary<String> wellFormed() {
    return all(several(word("a/ .env/ ..b/ c../ ö/"), ""), word("file .x ..."));
  }

  @Override
  boolean check(String input) {
    var manifest = SeedManifest.newBuilder();
    switch (input.length() % 4) {
      case 0 -> manifest.putContents(input, SeedManifests.DIRECTORY);
      case 1 -> manifest.addMountFiles(input);
      case 2 -> manifest.addMountDirectories(input);
      default -> manifest.addRequired(input);
    }
    var read =
        Bounded.parse(
            () -> SeedManifests.expand(SeedManifests.compress(manifest.build())),
            IOException.class);
    if (read.isPresent()) {
      assertThat(read.get().toByteString()).isEqualTo(manifest.build().toByteString());
      assertThat(input).doesNotStartWith("/");
      assertThat("/" + input + "/").doesNotContain("/../", "\0");
    }
    return read.isPresent();
  }
}
