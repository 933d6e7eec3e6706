package dev.skein.cli.command.capacity;

import dev.skein.cli.format.Csv;
import dev.skein.cli.format.HumanUnits;
import dev.skein.common.text.Quantity;
import dev.skein.common.text.UserText;
import dev.skein.proto.v1.Amounts;
import dev.skein.proto.v1.Resources;
import java.math.BigDecimal;
import java.math.MathContext;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.ToDoubleFunction;
import java.util.stream.Stream;

/// The cells and columns that reports and plans share.
final class CapacityCells {
  static final String NONE = "--";
  private static final MathContext DIGITS = new MathContext(3);

  private CapacityCells() {}

  /// Formats a number with three digits, and at most three decimals.
  static String number(double value) {
    return Csv.plain(
        BigDecimal.valueOf(Math.rint(value * 1000) / 1000).round(DIGITS).doubleValue());
  }

  /// The length of a history: `2 min`, `5 h`, `14 days`.
  static String history(double days) {
    long seconds = Math.round(days * 86_400);
    if (seconds < 3600) {
      return seconds < 60 ? seconds + " s" : Math.round(days * 24 * 60) + " min";
    }
    return days < 2 ? Math.round(days * 24) + " h" : Math.round(days) + " days";
  }

  static String bytes(double value) {
    return value < 0 ? NONE : HumanUnits.bytes(Math.round(value));
  }

  static String percent(double share) {
    return Math.round(100 * share) + "%";
  }

  static double cpus(Resources resources) {
    return (double) resources.getNanoCpus() / 1e9;
  }

  /// Formats resources, such as `0.5 CPU, 1GiB`.
  static String resources(Resources resources) {
    return resources.getNanoCpus() == 0 && resources.getMemoryBytes() == 0
        ? NONE
        : Quantity.cpus(resources.getNanoCpus())
            + " CPU, "
            + HumanUnits.bytes(resources.getMemoryBytes());
  }

  static String cpuShare(Amounts used, Resources size) {
    return size.getNanoCpus() == 0 ? NONE : percent(used.getCpus() / cpus(size));
  }

  static String memoryShare(Amounts used, Resources size) {
    var all = (double) size.getMemoryBytes();
    return all == 0 ? NONE : percent(used.getMemoryBytes() / all);
  }

  /// @param isSet otherwise the cells are empty
  static <T> void resources(
      Csv<T> csv, String name, Predicate<T> isSet, Function<T, Resources> value) {
    csv.number(name + "_cpus", row -> isSet.test(row) ? cpus(value.apply(row)) : -1)
        .number(
            name + "_memory_bytes",
            row -> isSet.test(row) ? (double) value.apply(row).getMemoryBytes() : -1);
  }

  static <T> void amounts(Csv<T> csv, String name, Predicate<T> isSet, Function<T, Amounts> value) {
    BiConsumer<String, ToDoubleFunction<Amounts>> column =
        (unit, amount) ->
            csv.number(
                name + unit, row -> isSet.test(row) ? amount.applyAsDouble(value.apply(row)) : -1);
    column.accept("_cpus", Amounts::getCpus);
    column.accept("_memory_bytes", Amounts::getMemoryBytes);
    column.accept("_disk_bytes_per_second", Amounts::getDiskBytes);
    column.accept("_network_bytes_per_second", Amounts::getNetworkBytes);
  }

  /// One line of a table.
  static String line(String... cells) {
    return String.join("\t", Stream.of(cells).map(UserText::oneLine).toList());
  }
}
