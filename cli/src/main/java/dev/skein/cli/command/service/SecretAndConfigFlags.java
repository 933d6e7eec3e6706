package dev.skein.cli.command.service;

import static dev.skein.cli.command.service.ServiceSpecEdit.CONTAINER;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.PrettyFields;
import dev.skein.cli.option.ListOptionEditor;
import dev.skein.cli.value.FileOption;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/// The options that give a service secrets and configs.
public final class SecretAndConfigFlags {

  private static final List<String> NOUNS = List.of("secret", "config");
  private static final String VARIABLES = CONTAINER + "SecretEnv";

  private SecretAndConfigFlags() {}

  static List<Flag> create() {
    return NOUNS.stream().map(noun -> adding(noun, noun)).toList();
  }

  static List<Flag> update() {
    List<Flag> flags = new ArrayList<>();
    for (String noun : NOUNS) {
      flags.add(adding(noun + "-add", noun));
      flags.add(Flag.list(noun + "-rm", "list", "Remove a " + noun + " by name"));
    }
    return flags;
  }

  private static Flag adding(String flag, String noun) {
    String help = "Mount a " + noun + ": NAME, or source=,target=,uid=,gid=,mode=";
    return noun.equals("secret")
        ? Flag.list(flag, noun, help + "; source=,env= sets an environment variable instead")
            .reading(FileOption::parseSecret)
        : Flag.list(flag, noun, help).reading(FileOption::parse);
  }

  /// Applies the options to a service's spec; asks the daemon for the latest versions.
  static void apply(JsonObject spec, Arguments arguments, EngineClient client) throws IOException {
    for (String noun : NOUNS) {
      List<FileOption> added = ListOptionEditor.added(arguments, noun, FileOption.class);
      if (added.isEmpty() && !arguments.has(noun + "-rm")) {
        continue;
      }
      List<JsonElement> references = references(spec, noun);
      arguments.remove(
          noun + "-rm", gone -> references.removeIf(old -> name(old, noun).equals(gone)));
      references.removeIf(old -> added.stream().anyMatch(option -> replaces(option, old, noun)));
      for (FileOption option : added) {
        references.add(reference(noun, option, client));
      }
      JsonArray files = new JsonArray();
      JsonArray variables = new JsonArray();
      references.forEach(each -> (variable(each).isEmpty() ? files : variables).add(each));
      Json.set(spec, CONTAINER + HumanUnits.capital(noun) + "s", files);
      if (noun.equals("secret")) {
        Json.set(spec, VARIABLES, variables);
      }
    }
  }

  /// A variable gets its new secret, as `--env-add` gives it a new value.
  private static boolean replaces(FileOption option, JsonElement old, String noun) {
    return option.env().isEmpty()
        ? option.source().equals(name(old, noun))
            && option.target().equals(Json.text(old, "File.Name"))
        : option.env().equals(variable(old));
  }

  private static JsonObject reference(String noun, FileOption option, EngineClient client)
      throws IOException {
    JsonObject found = client.object("/" + noun + "s", option.source());
    String name = Json.text(found, "Spec.Name");
    // The daemon also takes the beginning of an id, which could be that of any other secret.
    if (!name.equalsIgnoreCase(option.source())
        && !Json.text(found, "ID").equals(option.source())) {
      throw new FailureException(noun + " " + option.source() + " not found");
    }
    JsonObject reference = new JsonObject();
    if (option.env().isEmpty()) {
      reference.add("File", option.toJson());
    } else {
      reference.addProperty("Name", option.env());
    }
    reference.addProperty(HumanUnits.capital(noun) + "ID", Json.text(found, "ID"));
    reference.addProperty(HumanUnits.capital(noun) + "Name", name);
    return reference;
  }

  /// Whether a service's spec refers to the `secret` or `config` with this name.
  public static boolean uses(JsonObject spec, String noun, String name) {
    return references(spec, noun).stream().anyMatch(each -> name(each, noun).equals(name));
  }

  static void show(JsonObject spec, PrettyFields sheet) {
    for (String noun : NOUNS) {
      sheet.section(HumanUnits.capital(noun) + "s");
      for (JsonElement reference : references(spec, noun)) {
        if (variable(reference).isEmpty()) {
          sheet.inner("Target", Json.text(reference, "File.Name"));
        } else {
          sheet.inner("Env", variable(reference));
        }
        sheet.inner(" Source", name(reference, noun));
      }
    }
  }

  /// The files, and for secrets also the variables.
  private static List<JsonElement> references(JsonObject spec, String noun) {
    List<JsonElement> all =
        new ArrayList<>(Json.array(spec, CONTAINER + HumanUnits.capital(noun) + "s").asList());
    if (noun.equals("secret")) {
      all.addAll(Json.array(spec, VARIABLES).asList());
    }
    return all;
  }

  /// Empty for a file.
  private static String variable(JsonElement reference) {
    return Json.text(reference, "Name");
  }

  private static String name(JsonElement reference, String noun) {
    return Json.text(reference, HumanUnits.capital(noun) + "Name");
  }
}
