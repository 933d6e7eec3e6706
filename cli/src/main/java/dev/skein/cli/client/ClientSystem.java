package dev.skein.cli.client;

import dev.skein.common.text.LetterCase;
import dev.skein.host.process.Programs;
import java.util.ArrayList;
import java.util.List;

/// What differs between the systems that the client runs on.
public final class ClientSystem {
  private ClientSystem() {}

  /// The operating system as Docker names it, such as `linux` or `darwin`.
  public static String os() {
    String name = LetterCase.lower(System.getProperty("os.name", ""));
    return name.startsWith("mac") ? "darwin" : name;
  }

  /// Replaces the kernel's or Java's name of an architecture in a text with that of images.
  public static String withImageNames(String text) {
    return text.replace("x86_64", "amd64").replace("aarch64", "arm64");
  }

  /// A command that runs another one out of the reach of the terminal's `^C`. Neither Java nor
  /// POSIX has a way to do that: Linux has `setsid`, and macOS has Perl. Without both, `^C` reaches
  /// it.
  ///
  /// @param path the directories to look for these programs
  public static List<String> detached(List<String> command, String path) {
    List<String> words = new ArrayList<>();
    if (Programs.find("setsid", path).isPresent()) {
      words.add("setsid");
    } else if (Programs.find("perl", path).isPresent()) {
      words.addAll(List.of("perl", "-e", "setpgrp; exec {$ARGV[0]} @ARGV or exit 127", "--"));
    }
    words.addAll(command);
    return words;
  }
}
