package dev.skein.cli.option;

import static dev.skein.cli.compose.model.ComposeKey.require;

import dev.skein.cli.option.OptionType.Kind;

/// A file mode creation mask. As in Compose, it is octal only with a leading zero, even in quotes.
public final class UmaskOption {
  private static final String ADVICE = "write a mask in octal from 0 to 0777, such as 027";

  static final OptionType TYPE =
      OptionType.single(Kind.INTEGER, "mask", UmaskOption::parse)
          .written((message, field) -> format(message.number(field)))
          .shown((sheet, label, value) -> sheet.inner(label, format(value.getAsLong())));

  private UmaskOption() {}

  public static String format(long mask) {
    return "0%03o".formatted(mask);
  }

  private static long parse(String text) {
    // Read as decimal, these usual masks would leave files open to others.
    require(!text.matches("22|27|77"), text + " would be a decimal number: write 0" + text);
    require(text.matches("0[oO]?[0-7]{1,6}|0[xX]\\p{XDigit}{1,4}|0|[1-9][0-9]{0,3}"), ADVICE);
    long mask = Long.decode(text.replaceFirst("[oO]", ""));
    require(mask <= 0777, ADVICE);
    return mask;
  }
}
