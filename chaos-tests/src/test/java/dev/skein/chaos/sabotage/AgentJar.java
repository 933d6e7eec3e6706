package dev.skein.chaos.sabotage;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.jar.Attributes;
import java.util.jar.JarEntry;
import java.util.jar.JarOutputStream;
import java.util.jar.Manifest;

/// Packs the agent into a jar for daemons. The jar has only these few classes, however this program
/// itself is packaged.
public final class AgentJar {
  private static final List<Class<?>> CLASSES =
      List.of(
          SabotageAgent.class,
          Replacement.class,
          Rewriter.class,
          Redirection.class,
          Defect.class,
          Flaws.class);

  private AgentJar() {}

  /// Writes the jar.
  static void write(Path file) throws IOException {
    write(file, CLASSES);
  }

  /// Writes a jar with these classes, the first of which is the agent.
  public static void write(Path file, List<Class<?>> classes) throws IOException {
    var manifest = new Manifest();
    var attributes = manifest.getMainAttributes();
    attributes.put(Attributes.Name.MANIFEST_VERSION, "1.0");
    attributes.putValue("Premain-Class", classes.getFirst().getName());
    try (var jar = new JarOutputStream(Files.newOutputStream(file), manifest)) {
      for (var type : classes) {
        jar.putNextEntry(new JarEntry(type.getName().replace('.', '/') + ".class"));
        jar.write(SabotageAgent.bytes(type.getName(), AgentJar.class.getClassLoader()));
        jar.closeEntry();
      }
    }
  }
}
