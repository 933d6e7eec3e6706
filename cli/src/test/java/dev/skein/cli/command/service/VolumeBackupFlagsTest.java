package dev.skein.cli.command.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import com.google.gson.JsonObject;
import dev.skein.cli.framework.Arguments;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class VolumeBackupFlagsTest {
  private static JsonObject applied(JsonObject spec, String... pairs) {
    var arguments = new Arguments();
    for (var i = 0; i < pairs.length; i += 2) {
      for (var flag : ServiceFlags.update()) {
        if (flag.name().equals("backup-" + pairs[i])) {
          arguments.option(flag, flag.reader().apply(pairs[i + 1]));
        }
      }
    }
    VolumeBackupFlags.apply(spec, arguments);
    return spec;
  }

  @Test
  void anOptionReplacesWhatItContradictsAndKeepsTheRest() {
    var spec = applied(new JsonObject(), "consistency", "stop", "keep", "last=1,daily=7");
    assertThat(applied(spec, "command", "dump 'a b'", "keep", "weekly=2"))
        .hasToString("{\"VolumeBackup\":{\"Command\":[\"dump\",\"a b\"],\"KeepWeekly\":2}}");
    assertThat(applied(spec, "consistency", "freeze", "keep", "all"))
        .hasToString("{\"VolumeBackup\":{\"Consistency\":\"freeze\"}}");
    assertThat(applied(spec, "rm", "true")).hasToString("{}");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "3",
        "last",
        "last=0",
        "last=-1",
        "last=1,",
        "last=1,last=2",
        "yearly=1",
        "last=9999999999"
      })
  void aWrongRetentionIsRefused(String text) {
    assertThatIllegalArgumentException().isThrownBy(() -> VolumeBackupFlags.retention(text));
  }

  @Test
  void anyRetentionIsRefusedOrHasAFieldForEachPart() {
    var random = new Random(1);
    var pieces = List.of("last=", "daily=", "1", "0", "7,", ",", "=", " ", "-");
    for (var round = 0; round < 5_000; round++) {
      var text =
          random
              .ints(random.nextInt(6), 0, pieces.size())
              .mapToObj(pieces::get)
              .collect(Collectors.joining());
      try {
        assertThat(VolumeBackupFlags.retention(text).size()).isEqualTo(text.split(",", -1).length);
      } catch (IllegalArgumentException refused) {
        assertThat(refused).hasMessageStartingWith("use all");
      }
    }
  }
}
