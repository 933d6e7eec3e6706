package dev.skein.cli.command.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.gson.JsonObject;
import dev.skein.cli.framework.Arguments;
import org.junit.jupiter.api.Test;

class StandbyFlagsTest {
  private static JsonObject applied(JsonObject spec, String... pairs) {
    var arguments = new Arguments();
    for (var i = 0; i < pairs.length; i += 2) {
      for (var flag : ServiceFlags.update()) {
        if (flag.name().equals(pairs[i])) {
          arguments.option(flag, flag.reader().apply(pairs[i + 1]));
        }
      }
    }
    StandbyFlags.apply(spec, arguments);
    return spec;
  }

  @Test
  void anyFlagTurnsTheStandbyOnAndKeepsTheOtherSettings() {
    assertThat(applied(new JsonObject())).hasToString("{}");
    assertThat(applied(new JsonObject(), "standby", "true")).hasToString("{\"Standby\":{}}");
    var spec = applied(new JsonObject(), "standby-every", "2s");
    assertThat(applied(spec, "standby", "true", "standby-failover", "true"))
        .hasToString("{\"Standby\":{\"Every\":2000000000,\"Failover\":true}}");
    assertThat(applied(spec, "standby", "false")).hasToString("{}");
  }

  @Test
  void aSettingOfNoStandbyIsRefused() {
    assertThatThrownBy(() -> applied(new JsonObject(), "standby", "false", "standby-every", "2s"))
        .hasMessage("--standby-every and --standby=false do not go together");
  }
}
