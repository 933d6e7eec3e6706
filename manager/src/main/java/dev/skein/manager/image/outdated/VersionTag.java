package dev.skein.manager.image.outdated;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/// A tag that names a version, such as `v1.2`, `16.3-alpine` or `7.2.4-debian-12-r9`. Pure.
///
/// @param form the tag with `#` for each of its `numbers`. Other digits, as in `-pg16`, name a
///   variant that an update must keep.
/// @param numbers those of the version, and then a final build number; never empty
public record VersionTag(String text, String form, List<Long> numbers) {
  private static final int CHARACTERS_MAX = 128;

  private static final Pattern PARTS =
      Pattern.compile(
          "(?<prefix>[A-Za-z._-]*)(?<version>\\d+(?:[._T-]\\d+)*Z?)(?<variant>[._-][\\w.-]*)?");
  private static final Pattern BUILD = Pattern.compile("(.*[._-](?:r|ls|rc|beta|alpha)\\.?)(\\d+)");
  private static final Pattern NUMBER = Pattern.compile("\\d+");

  /// With or without a time. Any other number of seven digits is more likely a commit's hash.
  private static final Pattern DATE =
      Pattern.compile("20\\d\\d(?:0[1-9]|1[0-2])[0-3]\\d(?:\\d\\d){0,3}");

  /// A pull request such as `pr-42`, or a commit's hash that happens to look like `v123456`.
  private static final Pattern UNORDERED =
      Pattern.compile(
          "(?:[A-Za-z._-]*[._-])?(?:[pm]r[._-]?|g?(?=[0-9a-f]{7})[a-f]+)\\d+(?:[._-].*)?",
          Pattern.CASE_INSENSITIVE);

  private static final int DIGITS_MAX = 6;

  /// The step between major versions that is plausible however low they are.
  private static final int SKIP_ALLOWED = 3;

  /// Tags that differ only in leading zeros are equally new.
  private static final Comparator<VersionTag> AGE = VersionTag::compareNumbers;

  /// The newest tags of one form; "" where none is newer.
  ///
  /// @param newer within the same major version
  /// @param newerMajor among all higher major versions
  public record Updates(String newer, String newerMajor) {
    static final Updates NONE = new Updates("", "");
  }

  /// Returns nothing for a tag that names no version, such as `latest` or a commit's hash.
  public static Optional<VersionTag> parse(String tag) {
    var parts = PARTS.matcher(tag);
    if (tag.length() > CHARACTERS_MAX || !parts.matches() || UNORDERED.matcher(tag).matches()) {
      return Optional.empty();
    }
    var version = NUMBER.matcher(parts.group("version"));
    var digits = new ArrayList<>(version.results().map(each -> each.group()).toList());
    var variant = tag.substring(parts.end("version"));
    var build = BUILD.matcher(variant);
    if (build.matches()) {
      digits.add(build.group(2));
      variant = build.group(1) + "#";
    }
    if (digits.stream().anyMatch(each -> each.length() > DIGITS_MAX && !isDate(each))) {
      return Optional.empty();
    }
    var form = parts.group("prefix") + version.replaceAll("#") + variant;
    return Optional.of(new VersionTag(tag, form, digits.stream().map(Long::valueOf).toList()));
  }

  /// Finds the updates of this version among a repository's tags, whatever their order.
  public Updates updates(Collection<String> tags) {
    var newer = "";
    var newerMajor = "";
    var ascending =
        tags.stream()
            .flatMap(tag -> parse(tag).stream())
            .filter(other -> form.equals(other.form) && AGE.compare(other, this) > 0)
            .sorted(AGE.thenComparing(VersionTag::text))
            .toList();
    var previous = this;
    for (var other : ascending) {
      if (!other.canFollow(previous)) {
        break;
      }
      previous = other;
      if (other.major().equals(major()) || isDate(major())) {
        newer = other.text;
      } else {
        newerMajor = other.text;
      }
    }
    return new Updates(newer, newerMajor);
  }

  /// A much higher first number is from another numbering: `20240329` doesn't follow `3`, nor does
  /// `20.04.1` follow `5.2.3`. Real versions may skip some numbers, as Java's 8, 11 and 17 do.
  private boolean canFollow(VersionTag previous) {
    long before = previous.numbers.getFirst();
    return numbers.getFirst() - before <= Math.max(SKIP_ALLOWED, before * 2 / 3);
  }

  private String major() {
    return numbers.getFirst().toString();
  }

  private static boolean isDate(String digits) {
    return DATE.matcher(digits).matches();
  }

  /// Tags of one form have equally many numbers.
  private int compareNumbers(VersionTag other) {
    for (var i = 0; i < numbers.size(); i++) {
      var order = numbers.get(i).compareTo(other.numbers.get(i));
      if (order != 0) {
        return order;
      }
    }
    return 0;
  }
}
