package dev.skein.cli.framework;

import java.util.ArrayList;
import java.util.List;

/// Reads the tests of health checks. Each method throws [IllegalArgumentException] with the form
/// that it wants.
public final class HealthCheckSyntax {
  private HealthCheckSyntax() {}

  /// A line for the shell; "" for no test.
  public static List<String> shell(String text) {
    return text.isEmpty() ? List.of() : List.of("CMD-SHELL", text);
  }

  /// `[PORT]/PATH`.
  public static List<String> http(String text) {
    int slash = text.indexOf('/');
    if (slash < 0) {
      throw new IllegalArgumentException("want [PORT]/PATH, such as /health or 8080/health");
    }
    List<String> test = new ArrayList<>(List.of("HTTP", text.substring(slash)));
    if (slash > 0) {
      test.add(Long.toString(Flag.readUnsigned(text.substring(0, slash))));
    }
    return test;
  }

  /// `PORT`.
  public static List<String> tcp(String text) {
    return List.of("TCP", Long.toString(Flag.readUnsigned(text)));
  }
}
