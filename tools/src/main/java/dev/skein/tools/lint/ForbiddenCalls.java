package dev.skein.tools.lint;

import de.thetaphi.forbiddenapis.Checker;
import de.thetaphi.forbiddenapis.Checker.Option;
import de.thetaphi.forbiddenapis.ForbiddenApiException;
import de.thetaphi.forbiddenapis.Logger;
import de.thetaphi.forbiddenapis.ParseException;
import java.io.IOException;
import java.io.PrintWriter;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/// Finds calls of the real clock, of unseeded randomness and of `System.out` in the program and the
/// simulator.
final class ForbiddenCalls {
  /// `proto` implements the clock and the randomness, and `tools` is no part of the program.
  private static final Set<String> FREE_MODULES = Set.of("proto", "tools");

  private record Findings(PrintWriter out) implements Logger {
    @Override
    public void error(String message) {
      out.println(message);
    }

    @Override
    public void warn(String message) {}

    @Override
    public void info(String message) {}

    @Override
    public void debug(String message) {}
  }

  private ForbiddenCalls() {}

  /// Returns whether the classes of the sources pass, and writes each finding.
  static boolean pass(SourceSet set, List<Path> sources, Path signatures, PrintWriter findings)
      throws IOException {
    var checked =
        sources.stream()
            .map(set.root()::relativize)
            .filter(source -> !set.isTest() || source.startsWith("dev/skein/system/sim"))
            .toList();
    if (checked.isEmpty() || FREE_MODULES.contains(set.module().toString())) {
      return true;
    }
    var urls = new ArrayList<URL>();
    for (var entry : set.classPath()) {
      urls.add(entry.toUri().toURL());
    }
    try (var loader =
        new URLClassLoader(urls.toArray(URL[]::new), ClassLoader.getPlatformClassLoader())) {
      var checker =
          new Checker(
              new Findings(findings),
              loader,
              Option.FAIL_ON_VIOLATION,
              Option.FAIL_ON_UNRESOLVABLE_SIGNATURES,
              Option.IGNORE_SIGNATURES_OF_MISSING_CLASSES);
      checker.addSuppressAnnotation("**.RealTime");
      for (var bundle : List.of("jdk-deprecated", "jdk-system-out")) {
        checker.addBundledSignatures(bundle, Integer.toString(Runtime.version().feature()));
      }
      checker.parseSignaturesFile(signatures.toFile());
      for (var source : checked) {
        var glob = source.getFileName().toString().replace(".java", "{,$*}.class");
        try (var classes =
            Files.newDirectoryStream(set.classes().resolve(source).resolveSibling("."), glob)) {
          for (var file : classes) {
            checker.addClassToCheck(file.toFile());
          }
        }
      }
      checker.run();
      return true;
    } catch (ForbiddenApiException | ParseException e) {
      findings.println(e.getMessage());
      return false;
    }
  }
}
