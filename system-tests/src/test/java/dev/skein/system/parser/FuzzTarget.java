package dev.skein.system.parser;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Gives Jazzer's inputs to the check of a property test. `system-tests/fuzz` starts it.
public final class FuzzTarget {
  private static final int SAMPLES = 200;
  private static final int LONG_SAMPLES = 10;
  private static final int LOADING_SAMPLES = 5;

  private static @Nullable ParserProperties parser;

  private FuzzTarget() {}

  /// Chooses the parser, and writes samples of its grammar for the fuzzer to start from.
  ///
  /// @param arguments the test's name without `PropertyTest`, and the directory of the corpus
  public static void fuzzerInitialize(String[] arguments)
      throws IOException, ReflectiveOperationException {
    var chosen =
        Class.forName(FuzzTarget.class.getPackageName() + "." + arguments[0] + "PropertyTest")
            .asSubclass(ParserProperties.class)
            .getDeclaredConstructor()
            .newInstance();
    parser = chosen;
    var samples = chosen.wellFormed().sampleStream().iterator();
    var longSamples = chosen.stretched().sampleStream().iterator();
    for (int i = 0; i < SAMPLES; i++) {
      var sample = (i < LONG_SAMPLES ? longSamples : samples).next();
      Files.write(Path.of(arguments[1], "sample-" + i), sample.getBytes(UTF_8));
    }
    for (int i = 0; i < LOADING_SAMPLES; i++) {
      loadClasses(chosen, samples.next(), Path.of(arguments[1], "sample-loading-" + i));
    }
  }

  /// Jazzer instruments each class on the thread that loads it. That can allocate more than
  /// [Bounded] allows the parser, so the first inputs are judged only when Jazzer repeats them.
  private static void loadClasses(ParserProperties parser, String sample, Path inCorpus)
      throws IOException {
    Files.write(inCorpus, sample.getBytes(UTF_8));
    try {
      parser.check(sample);
    } catch (AssertionError e) {
      System.err.println("while classes were loaded: " + e.getMessage());
    }
  }

  public static void fuzzerTestOneInput(byte[] input) {
    Objects.requireNonNull(parser).check(new String(input, UTF_8));
  }
}
