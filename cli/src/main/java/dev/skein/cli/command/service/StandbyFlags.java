package dev.skein.cli.command.service;

import com.google.gson.JsonObject;
import dev.skein.api.json.ProtoJson;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.PrettyFields;
import dev.skein.cli.framework.UsageException;
import dev.skein.cli.option.VolumeOptions;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.StandbyConfig;

/// The rules that span the flags of a service's volume standby, and the standby's display.
final class StandbyFlags {
  private static final String SETTING = "Standby";

  static final Flag STANDBY =
      Flag.bool(
          "standby",
          "Sync each replica's volumes to a standby copy on another node; implied by"
              + " any --standby-* flag");

  private StandbyFlags() {}

  /// Applies the options to a service's spec.
  static void apply(JsonObject spec, Arguments arguments) {
    var given = VolumeOptions.STANDBY_ROWS.given(arguments);
    if (arguments.has("standby") && !arguments.is("standby")) {
      if (!given.isEmpty()) {
        throw new UsageException(
            "--" + given.getFirst() + " and --standby=false do not go together");
      }
      spec.remove(SETTING);
    } else if (arguments.is("standby") || !given.isEmpty()) {
      if (!(spec.get(SETTING) instanceof JsonObject)) {
        spec.add(SETTING, new JsonObject());
      }
      VolumeOptions.STANDBY_ROWS.edit(spec, arguments);
    }
  }

  /// Adds the setting to `sheet`, with its effective values.
  static void show(JsonObject spec, PrettyFields sheet) {
    if (spec.get(SETTING) instanceof JsonObject json) {
      var setting = ProtoJson.fromAnswer(json, StandbyConfig.getDefaultInstance());
      var effective = new JsonObject();
      effective.add(SETTING, ProtoJson.toJson(StandbySettings.withDefaults(setting)));
      VolumeOptions.STANDBY_ROWS.show("Standby", effective, sheet);
    }
  }
}
