package dev.skein.host.archive;

import dev.skein.host.file.PathHandle;
import dev.skein.host.file.PlainPath;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;

/// The same rules hold on a client without `/proc`.
final class PlainArchiveTest extends ArchiveTest {
  PlainArchiveTest(@TempDir Path directory) throws IOException {
    super(directory);
  }

  @Override
  PathHandle handle(Path directory) {
    return new PlainPath(directory);
  }
}
