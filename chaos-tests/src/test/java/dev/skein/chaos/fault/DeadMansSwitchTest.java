package dev.skein.chaos.fault;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.testcluster.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DeadMansSwitchTest {

  private static final Duration LONG = Duration.ofMinutes(5);

  @TempDir private Path directory;

  private DeadMansSwitch writing(Path file, Duration after) throws Exception {
    return DeadMansSwitch.arm(
        after,
        List.of(List.of("false"), List.of("sh", "-c", "eval \"$WORDS\" >\"$0\"", file.toString())),
        Map.of("WORDS", "echo 'it is \"undone\"'"),
        directory.resolve("log"),
        new ActiveFault("loss", "m1", "", 1, 2),
        directory.resolve("in-force"));
  }

  @Test
  void whatIsFiredUndoesAtOnceWhateverBecameOfTheCommandBefore() throws Exception {
    // If a shell evaluated the name, it would run a command.
    var file = directory.resolve("it's $(undone); true");
    writing(file, LONG).fire();
    assertThat(file).hasContent("it is \"undone\"");
    assertThat(directory.resolve("in-force")).doesNotExist();
  }

  @Test
  void whatIsDisarmedUndoesNothing() throws Exception {
    var file = directory.resolve("undone");
    writing(file, LONG).disarm();
    assertThat(file).doesNotExist();
  }

  @Test
  void nobodyFiresAndItUndoesByItself() throws Exception {
    var file = directory.resolve("undone");
    var deadman = writing(file, Duration.ofSeconds(1));
    Await.until("it is undone", Duration.ofSeconds(30), () -> assertThat(file).exists());
    deadman.disarm();
  }

  @Test
  void optionsAreCheckedAndGetTheirDefaults() {
    var loss = FaultCatalogue.find("loss").orElseThrow();
    assertThat(FaultCatalogue.options(loss, Map.of())).containsEntry("percent", "20");
    assertThat(FaultCatalogue.options(loss, Map.of("percent", "5"))).containsEntry("percent", "5");
    assertThatThrownBy(() -> FaultCatalogue.options(loss, Map.of("percent", "5; reboot")))
        .hasMessage("loss: percent: \"5; reboot\" is not how many of 100 packets are lost");
    assertThatThrownBy(() -> FaultCatalogue.options(loss, Map.of("per", "5")))
        .hasMessage("loss has no option \"per\"; it has [peers, percent]");
  }

  @Test
  void namesAreUniqueAndDefaultsAreGood() {
    assertThat(FaultCatalogue.all()).extracting(Fault::name).doesNotHaveDuplicates();
    for (var fault : FaultCatalogue.all()) {
      for (var option : fault.options()) {
        if (!option.byDefault().isEmpty()) {
          assertThat(option.byDefault()).matches(option.pattern());
        }
      }
    }
  }
}
