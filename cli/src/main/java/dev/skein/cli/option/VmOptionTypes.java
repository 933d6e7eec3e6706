package dev.skein.cli.option;

import com.google.gson.JsonObject;
import dev.skein.cli.compose.model.ComposeKey;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.FailureMessages;
import dev.skein.cli.framework.UsageException;
import dev.skein.cli.value.VmValues;
import dev.skein.model.vm.Vms;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/// The types of a virtual machine's options that have a notation of their own.
final class VmOptionTypes {
  static final OptionType PROCESSORS =
      OptionType.COUNT.read(given -> given.read(VmOptionTypes::processors));

  /// A flag or a Compose file gives a key, or a file of keys.
  static final OptionType SSH_KEYS =
      OptionType.TEXTS
          .named("file")
          .edited(VmOptionTypes::editKeys)
          .read(VmOptionTypes::keys)
          .shownEach((sheet, label, key) ->
              sheet.inner(label, key.getAsString().replaceFirst("AAAA\\S+(\\S{12})", "…$1")));

  /// The flag names a file, and the Compose key has the text.
  static final OptionType USER_DATA =
      OptionType.TEXT
          .named("file")
          .edited(VmOptionTypes::editUserData)
          .shown((sheet, label, text) -> {
            int bytes = text.getAsString().getBytes(StandardCharsets.UTF_8).length;
            sheet.innerIf(label, bytes, HumanUnits::bytes);
          });

  static final OptionType USER_DATA_FILE =
      OptionType.TEXT.read(given ->
          readFile(given, file -> VmValues.userData(given.project().file(file, "use user_data"))));

  /// The flags replace all earlier arguments, and a single empty one stands for none.
  static final OptionType QEMU_ARGUMENTS =
      OptionType.TEXTS
          .edited((spec, path, arguments, flag) -> {
            List<String> words = arguments.texts(flag);
            if (!words.isEmpty()) {
              Json.set(spec, path, words.equals(List.of("")) ? List.of() : words);
            }
          })
          .shownJoined(" ");

  private VmOptionTypes() {}

  private static int processors(String text) {
    ComposeKey.require(
        text.matches("[0-9]{1,9}"), "must be a whole number from 1 to " + Vms.CPUS_MAX);
    return Integer.parseInt(text);
  }

  private static void editKeys(JsonObject spec, String path, Arguments arguments, String flag) {
    List<String> keys = Json.texts(spec, path);
    try {
      for (String gone : arguments.texts(flag + "-rm")) {
        if (!keys.removeIf(key -> key.endsWith(" " + gone))
            && !keys.removeAll(VmValues.sshKeys(gone, Path::of))) {
          arguments.warn("--ssh-key-rm removes nothing: the service has no key of " + gone);
        }
      }
      for (String file : ListOptionEditor.added(arguments, flag, String.class)) {
        VmValues.sshKeys(file, Path::of).stream()
            .filter(key -> !keys.contains(key))
            .forEach(keys::add);
      }
    } catch (IOException e) {
      throw new UsageException(FailureMessages.message(e));
    }
    Json.set(spec, path, keys);
  }

  private static Optional<List<String>> keys(ComposeKey given) {
    var keys = new ArrayList<String>();
    for (var each : given.items()) {
      readFile(
              each,
              file ->
                  VmValues.sshKeys(
                      file, path -> given.project().file(path, "write the key itself")))
          .ifPresent(keys::addAll);
    }
    return Optional.of(keys);
  }

  private static void editUserData(JsonObject spec, String path, Arguments arguments, String flag) {
    try {
      for (String file : arguments.texts(flag)) {
        Json.set(spec, path, file.isEmpty() ? "" : VmValues.userData(Path.of(file)));
      }
    } catch (IOException e) {
      throw new UsageException(FailureMessages.message(e));
    }
  }

  private interface FileParser<T> {
    T parse(String file) throws IOException;
  }

  /// Reads the file that a Compose key names. Its path may start with `~/`.
  private static <T> Optional<T> readFile(ComposeKey given, FileParser<T> parser) {
    var home = given.project().variables().getOrDefault("HOME", "~");
    return given.read(path -> {
      try {
        return parser.parse(path.startsWith("~/") ? home + path.substring(1) : path);
      } catch (IOException e) {
        throw new IllegalArgumentException(FailureMessages.message(e), e);
      }
    });
  }
}
