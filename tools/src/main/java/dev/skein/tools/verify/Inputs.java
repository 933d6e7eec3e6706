package dev.skein.tools.verify;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/// The files of a checkout at one moment, and the keys of parts that follow from them. A key has no
/// path of the checkout and no time in it, so another clone computes the same key.
final class Inputs {
  /// The input that stands for the versions of the external programs.
  static final String PROGRAMS = "PROGRAMS";

  private static final Pattern NO_INPUT =
      Pattern.compile("([^/]+/)?(target|node_modules|\\.jqwik-database)|\\.(git|idea|verdicts)");
  private static final Pattern TEST_SOURCE = Pattern.compile(".*/src/test/java/.*?(\\w+)\\.java");
  private static final Pattern COMMENT = Pattern.compile("(?m)^ *//.*");
  private static final Pattern CLASS_NAME = Pattern.compile("\\b[A-Z]\\w+");

  private final Path top;
  private final String platform;
  private final String programs;
  private final Map<String, String> hashes = new HashMap<>();
  private final Map<String, List<String>> testSourcesByClass = new HashMap<>();
  private final Map<String, List<String>> classesNamedIn = new HashMap<>();
  private final Map<String, List<String>> matchesByGlob = new HashMap<>();

  /// @param platform what every part depends on, such as the JDK
  Inputs(Path top, String platform, String programs) throws IOException {
    this.top = top;
    this.platform = platform;
    this.programs = programs;
    read(top);
  }

  private void read(Path directory) throws IOException {
    try (var entries = Files.newDirectoryStream(directory)) {
      for (var entry : entries) {
        var name = top.relativize(entry).toString();
        if (NO_INPUT.matcher(name).matches()) {
          continue;
        }
        if (Files.isDirectory(entry, LinkOption.NOFOLLOW_LINKS)) {
          read(entry);
        } else if (Files.isRegularFile(entry)) {
          add(name, Files.readAllBytes(entry), Files.isExecutable(entry));
        }
      }
    }
  }

  private void add(String name, byte[] content, boolean isExecutable) {
    hashes.put(name, hash(content) + (isExecutable ? "x" : ""));
    var source = TEST_SOURCE.matcher(name);
    if (source.matches()) {
      testSourcesByClass.computeIfAbsent(source.group(1), _ -> new ArrayList<>()).add(name);
      var names =
          CLASS_NAME.matcher(COMMENT.matcher(new String(content, UTF_8)).replaceAll("")).results();
      classesNamedIn.put(name, names.map(MatchResult::group).distinct().toList());
    }
  }

  /// Returns a hash of everything that the part's verdict depends on.
  String key(Part part) throws IOException {
    var lines = new ArrayList<>(List.of(part.command(), platform));
    if (part.inputs().contains(PROGRAMS)) {
      lines.add(programs);
    }
    files(part).forEach(file -> lines.add(hashes.get(file) + " " + file));
    return hash(String.join("\n", lines).getBytes(UTF_8));
  }

  /// Returns the part's listed files, its scripts, its tests, and all test code that those name.
  SortedSet<String> files(Part part) throws IOException {
    var open = new ArrayDeque<String>();
    part.inputs().forEach(glob -> open.addAll(matches(glob)));
    part.words().stream().filter(hashes::containsKey).forEach(open::add);
    var tests = part.tests().orElse(null);
    if (tests != null) {
      open.addAll(matches(tests.module() + "/src/test/resources/**"));
      for (var name : tests.classes(top)) {
        open.addAll(testSourcesByClass.getOrDefault(name.replaceFirst(".*\\.", ""), List.of()));
      }
    }
    var files = new TreeSet<String>();
    while (!open.isEmpty()) {
      var file = open.remove();
      if (files.add(file)) {
        for (var name : classesNamedIn.getOrDefault(file, List.of())) {
          open.addAll(testSourcesByClass.getOrDefault(name, List.of()));
        }
      }
    }
    return files;
  }

  /// Leaves a file out of all keys. This must precede the first key.
  void ignore(Path file) {
    hashes.remove(top.relativize(file.toAbsolutePath()).toString());
  }

  /// Returns one of the part's files that was written or deleted between two moments.
  Optional<String> changed(Part part, Instant from, Instant to) throws IOException {
    for (var name : files(part)) {
      var file = top.resolve(name);
      var written = Files.exists(file) ? Files.getLastModifiedTime(file).toInstant() : to;
      if (written.isAfter(from) && !written.isAfter(to)) {
        return Optional.of(name);
      }
    }
    return Optional.empty();
  }

  /// Returns the files that a glob matches.
  List<String> matches(String glob) {
    return matchesByGlob.computeIfAbsent(
        glob,
        _ -> {
          var matcher = top.getFileSystem().getPathMatcher("glob:" + glob);
          return hashes.keySet().stream().filter(file -> matcher.matches(Path.of(file))).toList();
        });
  }

  private static String hash(byte[] content) {
    try {
      return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(content), 0, 12);
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e);
    }
  }
}
