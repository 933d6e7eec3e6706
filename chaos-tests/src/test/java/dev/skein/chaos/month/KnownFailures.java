package dev.skein.chaos.month;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/// The checks that today's product fails.
public record KnownFailures(List<Entry> entries) {

  /// The list, from the top of the checkout.
  static final String FILE = "chaos-tests/known-failures.txt";

  public static final KnownFailures NONE = new KnownFailures(List.of());

  /// @param kind empty for any kind of event, and for a check of the whole month
  /// @param issue the number of the issue that will mend it
  record Entry(Optional<EventKind> kind, Check check, int issue) {

    boolean covers(Optional<EventKind> found, Check failed) {
      return check == failed && (kind.isEmpty() || kind.equals(found));
    }

    @Override
    public String toString() {
      return kind.map(EventKind::label).orElse("*") + " " + check.label();
    }
  }

  public static KnownFailures read(Path top) throws IOException {
    return parse(Files.readAllLines(top.resolve(FILE)));
  }

  /// Reads lines of `KIND CHECK ISSUE`, after which any text may follow.
  ///
  /// @throws IllegalArgumentException if a line is malformed; the message names it
  static KnownFailures parse(List<String> lines) {
    var entries = new ArrayList<Entry>();
    for (var line : lines) {
      if (line.isBlank() || line.startsWith("#")) {
        continue;
      }
      try {
        entries.add(entry(line.strip().split(" +", 4)));
      } catch (IllegalArgumentException e) {
        throw new IllegalArgumentException("%s: %s: %s".formatted(FILE, line, e.getMessage()), e);
      }
    }
    return new KnownFailures(List.copyOf(entries));
  }

  private static Entry entry(String[] words) {
    if (words.length < 3 || !words[2].matches("[0-9]{1,6}")) {
      throw new IllegalArgumentException("expected a kind of event, a check and an issue's number");
    }
    var kind = Optional.of(words[0]).filter(word -> !word.equals("*")).map(EventKind::labelled);
    return new Entry(kind, Check.labelled(words[1]), Integer.parseInt(words[2]));
  }

  public boolean has(EventKind kind, Check check) {
    return entries.stream().anyMatch(entry -> entry.covers(Optional.of(kind), check));
  }

  public boolean has(Finding finding) {
    return entries.stream().anyMatch(entry -> entry.covers(finding.kind(), finding.check()));
  }

  /// The entries whose events have occurred without failing their check.
  List<Entry> passed(MonthRecord month, List<Finding> findings) {
    var occurred = month.days().stream().map(day -> day.plan().first().kind()).toList();
    return entries.stream()
        .filter(entry -> entry.kind().map(occurred::contains).orElse(true))
        .filter(entry -> findings.stream().noneMatch(it -> entry.covers(it.kind(), it.check())))
        .toList();
  }
}
