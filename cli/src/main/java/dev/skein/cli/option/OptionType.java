package dev.skein.cli.option;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.compose.model.ComposeKey;
import dev.skein.cli.compose.model.UnreadFields;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.PrettyFields;
import dev.skein.cli.value.KeyValue;
import dev.skein.common.text.CommandWords;
import dev.skein.common.text.Quantity;
import dev.skein.common.time.GoDuration;
import java.util.Optional;
import java.util.StringJoiner;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.LongFunction;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

/// The type of an option's value, with its notation in each place.
///
/// @param kind what the field holds
/// @param flag a flag without a name, which gives the value's name in the help and its parser
/// @param editor applies the flag to a spec
/// @param reader reads a Compose key that is set, as a value for [Json#of]; reports a wrong value
/// @param writer takes a field out of its message, as a value for a [Block]
/// @param printer adds the lines of `service inspect --pretty`
record OptionType(
    Kind kind,
    Flag flag,
    Editor editor,
    Function<ComposeKey, Optional<?>> reader,
    BiFunction<UnreadFields, String, Object> writer,
    Printer printer) {

  /// What a field holds, in protobuf's terms.
  enum Kind {
    STRING,
    BOOL,
    INTEGER,
    DOUBLE,
    DURATION,
    ENUM,
    MESSAGE,
    STRINGS,
    MESSAGES,
    MAP
  }

  @FunctionalInterface
  interface Editor {
    /// Changes the field at `path` as the flag says, or its `-add` and `-rm` forms, if given.
    void edit(JsonObject spec, String path, Arguments arguments, String flag);
  }

  @FunctionalInterface
  interface Printer {
    void print(PrettyFields sheet, String label, JsonElement value);
  }

  static final OptionType TEXT = single(Kind.STRING, "string", text -> text);
  static final OptionType SWITCH = single(Kind.BOOL, "", Flag::readBoolean);
  static final OptionType COUNT = single(Kind.INTEGER, "uint", Flag::readUnsigned);
  static final OptionType RATIO = single(Kind.DOUBLE, "float", Flag::readRatio);

  /// A count for which 0 means no limit.
  static final OptionType LIMIT = COUNT.shownIfPositive(Long::toString);

  static final OptionType BYTES =
      single(Kind.INTEGER, "bytes", Quantity::bytes)
          .written(UnreadFields::size)
          .shownIfPositive(HumanUnits::bytes);

  static final OptionType CPUS =
      single(Kind.INTEGER, "decimal", Quantity::nanoCpus)
          .written(OptionType::cpus)
          .shownIfPositive(Quantity::cpus);

  static final OptionType DURATION =
      single(Kind.DURATION, "duration", GoDuration::parse)
          .written(UnreadFields::duration)
          .shownIfPositive(GoDuration::format);

  /// A duration for which 0 means the default. Docker's client leaves such a zero out of a spec.
  static final OptionType POSITIVE_DURATION =
      DURATION
          .read(given -> given.read(GoDuration::parse).filter(nanos -> nanos != 0))
          .written((message, field) -> message.without(field, 0).duration(field));

  /// A list of texts, to which each use of the flag adds one.
  static final OptionType TEXTS =
      single(Kind.STRINGS, "list", text -> text)
          .repeated(ListOptionEditor.of(JsonElement::getAsString, false))
          .read(given -> Optional.of(given.texts()))
          .shownJoined(", ");

  /// The same without duplicates.
  static final OptionType TEXT_SET =
      TEXTS.edited(ListOptionEditor.of(JsonElement::getAsString, true));

  /// The words of a command. The flag has them in one text.
  static final OptionType COMMAND =
      single(Kind.STRINGS, "command", CommandWords::split).read(TEXTS.reader).shownJoined(" ");

  /// A map of texts, to which each use of the flag adds `KEY=VALUE`.
  static final OptionType PAIRS = pairs(key -> key);

  /// Returns the type of a value that a flag and a Compose file write alike.
  ///
  /// @param name the value's name in the help; "" for a switch
  /// @param parser throws [IllegalArgumentException] with what to write
  static OptionType single(Kind kind, String name, Function<String, ?> parser) {
    return new OptionType(
        kind,
        Flag.of("", name, "", parser),
        (spec, path, arguments, flag) -> arguments.copy(flag, spec, path),
        given -> given.read(parser),
        UnreadFields::take,
        (sheet, label, value) -> sheet.innerIf(label, value.getAsString()));
  }

  /// Returns the type of a protobuf enum.
  ///
  /// @param values called only for a Compose file, because initializing the enum takes time
  /// @param words the values that the flag takes, in the order of its help
  static OptionType choice(Supplier<Enum<?>[]> values, String... words) {
    return single(Kind.ENUM, "string", text -> text)
        .flagged(Flag.choice("", "", words))
        .read(given -> given.word(values.get()));
  }

  /// Returns the type of a list of messages.
  ///
  /// @param parser reads one use of the flag
  /// @param identity the field by which the `-add` and `-rm` flags find an entry
  static OptionType messages(Function<String, JsonObject> parser, String identity) {
    return single(Kind.MESSAGES, "list", parser)
        .repeated(ListOptionEditor.of(entry -> Json.text(entry, identity), false));
  }

  /// @param removedKey finds the key in a value of the `-rm` flag
  static OptionType pairs(UnaryOperator<String> removedKey) {
    return single(Kind.MAP, "list", KeyValue::parse)
        .repeated((spec, path, arguments, flag) -> {
          JsonObject map = Json.object(spec, path);
          arguments.remove(flag + "-rm", gone -> map.remove(removedKey.apply(gone)) != null);
          arguments.copyPairs(flag, spec, path);
          arguments.copyPairs(flag + "-add", spec, path);
        })
        .read(given -> {
          JsonObject map = new JsonObject();
          given.pairs().forEach(map::addProperty);
          return Optional.of(map);
        })
        .shown((sheet, label, map) -> {
          sheet.section(label);
          for (var pair : map.getAsJsonObject().entrySet()) {
            sheet.item(pair.getKey() + "=" + pair.getValue().getAsString());
          }
        });
  }

  /// Returns this type with another name of the value in the help.
  OptionType named(String name) {
    return flagged(
        new Flag("", (char) 0, name, "", flag.repeatable(), "", flag.choices(), flag.reader()));
  }

  /// Returns this type with another parser for the flag alone.
  OptionType parsed(Function<String, ?> parser) {
    return flagged(flag.reading(parser));
  }

  /// Returns this type with a flag that also takes an empty value, which unsets the field.
  OptionType clearable() {
    return parsed(text -> text.isEmpty() ? text : flag.reader().apply(text));
  }

  OptionType flagged(Flag other) {
    return new OptionType(kind, other, editor, reader, writer, printer);
  }

  /// Returns this type with a flag that can be repeated.
  OptionType repeated(Editor other) {
    return flagged(Flag.list("", flag.type(), "").reading(flag.reader())).edited(other);
  }

  OptionType edited(Editor other) {
    return new OptionType(kind, flag, other, reader, writer, printer);
  }

  OptionType read(Function<ComposeKey, Optional<?>> other) {
    return new OptionType(kind, flag, editor, other, writer, printer);
  }

  /// Returns this type with a reader for each item of a Compose list.
  OptionType readEach(Function<ComposeKey, Optional<? extends JsonElement>> item) {
    return read(given -> {
      JsonArray list = new JsonArray();
      given.items().forEach(each -> item.apply(each).ifPresent(list::add));
      return Optional.of(list);
    });
  }

  OptionType written(BiFunction<UnreadFields, String, Object> other) {
    return new OptionType(kind, flag, editor, reader, other, printer);
  }

  OptionType shown(Printer other) {
    return new OptionType(kind, flag, editor, reader, writer, other);
  }

  /// Returns this type with a printer for each entry of the list.
  OptionType shownEach(Printer entry) {
    return shown((sheet, label, list) -> {
      for (JsonElement each : list.getAsJsonArray()) {
        entry.print(sheet, label, each);
      }
    });
  }

  /// Returns this type with all texts of the list on one line.
  OptionType shownJoined(String separator) {
    return shown((sheet, label, list) -> {
      StringJoiner line = new StringJoiner(separator);
      for (JsonElement each : list.getAsJsonArray()) {
        line.add(each.getAsString());
      }
      sheet.innerIf(label, line.toString());
    });
  }

  private OptionType shownIfPositive(LongFunction<String> text) {
    return shown((sheet, label, amount) -> sheet.innerIf(label, amount.getAsLong(), text));
  }

  private static String cpus(UnreadFields message, String field) {
    long nanos = message.number(field);
    return nanos == 0 ? "" : Quantity.cpus(nanos);
  }
}
