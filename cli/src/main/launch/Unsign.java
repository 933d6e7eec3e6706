import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Arrays;
import java.util.jar.JarEntry;
import java.util.jar.JarFile;
import java.util.jar.JarOutputStream;
import java.util.jar.Manifest;
import java.util.regex.Pattern;
import java.util.zip.ZipEntry;

/// Removes the signatures of jars, and one class. The build has already verified the download. The
/// startup cache can't hold classes of a signed jar, and a JVM that loads one reads all its
/// digests: 1.6 MB of text for Bouncy Castle.
///
/// Usage: `Unsign CLASS JAR…`. An unsigned jar stays unchanged.
final Pattern SIGNATURE = Pattern.compile("META-INF/[^/]+\\.(SF|DSA|RSA|EC)");

void main(String[] args) throws IOException {
  for (var jar : Arrays.asList(args).subList(1, args.length)) {
    unsign(Path.of(jar), args[0].replace('.', '/') + ".class");
  }
}

void unsign(Path jar, String left) throws IOException {
  var written = jar.resolveSibling(jar.getFileName() + ".tmp");
  try (var in = new JarFile(jar.toFile(), false)) {
    if (in.stream().noneMatch(this::isSignature)) {
      return;
    }
    var manifest = new Manifest();
    manifest.getMainAttributes().putAll(in.getManifest().getMainAttributes());
    try (var out = new JarOutputStream(Files.newOutputStream(written))) {
      // With its old time, so that every build makes the same jar.
      var first = new ZipEntry(JarFile.MANIFEST_NAME);
      first.setTimeLocal(in.getEntry(JarFile.MANIFEST_NAME).getTimeLocal());
      out.putNextEntry(first);
      manifest.write(out);
      for (var entry : (Iterable<JarEntry>) in.stream()::iterator) {
        if (entry.getName().equals(JarFile.MANIFEST_NAME)
            || isSignature(entry)
            || entry.getName().endsWith(left)) {
          continue;
        }
        var copied = new ZipEntry(entry.getName());
        copied.setTimeLocal(entry.getTimeLocal());
        out.putNextEntry(copied);
        try (InputStream content = in.getInputStream(entry)) {
          content.transferTo(out);
        }
        out.closeEntry();
      }
    }
  }
  Files.move(written, jar, StandardCopyOption.REPLACE_EXISTING);
}

boolean isSignature(JarEntry entry) {
  return SIGNATURE.matcher(entry.getName()).matches();
}
