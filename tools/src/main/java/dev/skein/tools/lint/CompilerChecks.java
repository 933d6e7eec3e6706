package dev.skein.tools.lint;

import java.io.IOException;
import java.io.Writer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;
import javax.tools.Diagnostic;
import javax.tools.DiagnosticCollector;
import javax.tools.JavaFileObject;
import javax.tools.StandardLocation;
import javax.tools.ToolProvider;

/// Runs javac's own warnings, Error Prone and NullAway. It writes no class.
final class CompilerChecks {
  private static final List<String> JAVAC =
      List.of(
          // path: cron-utils' manifest names a jar beside it that Maven keeps elsewhere.
          "-Xlint:all,-processing,-serial,-classfile,-path",
          "-parameters",
          "-proc:none",
          "-XDcompilePolicy=simple",
          "--should-stop=ifError=FLOW",
          "--should-stop=ifNoError=FLOW",
          "-XDaddTypeAnnotationsToSymbol=true");

  /// MixedMutabilityReturnType objects to each early `return List.of()`, and asks for Guava's
  /// types.
  private static final String ERROR_PRONE =
      "-Xplugin:ErrorProne -Xep:MissingCasesInEnumSwitch:ERROR -Xep:UnusedVariable:ERROR"
          + " -Xep:MixedMutabilityReturnType:OFF"
          + " -XepOpt:NullAway:OnlyNullMarked=true -XepOpt:NullAway:JSpecifyMode=true";

  private CompilerChecks() {}

  /// Returns whether the sources pass, and writes each finding.
  ///
  /// @param leftOut names of Error Prone's checks
  static boolean pass(SourceSet set, List<Path> sources, List<String> leftOut, Writer findings)
      throws IOException {
    if (sources.isEmpty()) {
      return true;
    }
    var plugin = new StringBuilder(ERROR_PRONE);
    plugin.append(set.isTest() ? " -Xep:NullAway:OFF" : " -Xep:NullAway:ERROR");
    leftOut.forEach(check -> plugin.append(" -Xep:").append(check).append(":OFF"));
    var options = new ArrayList<>(JAVAC);
    options.add(plugin.toString());
    var compiler = ToolProvider.getSystemJavaCompiler();
    try (var files = compiler.getStandardFileManager(null, Locale.ROOT, StandardCharsets.UTF_8)) {
      files.setLocationFromPaths(StandardLocation.CLASS_PATH, set.classPath());
      files.setLocationFromPaths(StandardLocation.SOURCE_PATH, List.of());
      // The plugin's classes come from this JVM's loader, so all runs share their compiled code.
      files.setLocationFromPaths(
          StandardLocation.ANNOTATION_PROCESSOR_PATH,
          Stream.of(System.getProperty("java.class.path").split(":", -1)).map(Path::of).toList());
      var units = files.getJavaFileObjectsFromPaths(sources);
      // With -Werror, javac would check no further class after the first warning.
      var found = new DiagnosticCollector<JavaFileObject>();
      var passed = compiler.getTask(findings, files, found, options, null, units).call();
      for (var finding : found.getDiagnostics()) {
        findings.write(finding + "\n");
        passed &= finding.getKind() == Diagnostic.Kind.NOTE;
      }
      return passed;
    }
  }
}
