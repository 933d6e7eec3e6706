package dev.skein.cli.vm;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.image.BuildProgress;
import dev.skein.cli.image.BuilderProgram;
import dev.skein.cli.image.CommandWorkspace;
import dev.skein.host.file.BlobStore;
import dev.skein.host.file.BulkOutputStream;
import dev.skein.host.oci.Blob;
import dev.skein.host.oci.SpoolFile;
import dev.skein.host.process.Programs;
import dev.skein.host.process.Subprocess;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.ProcessBuilder.Redirect;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/// The temporary files and the programs of an import.
public final class ImportWorkspace {
  private static final int CHUNK_BYTES = 64 << 10;
  private static final byte[] ZEROS = new byte[CHUNK_BYTES];
  private static final int STEP_BYTES = 32 << 20;

  private final CommandWorkspace workspace;
  private final Path directory;
  private final Map<String, String> environment;
  private final BuildProgress activity;
  private int files;

  public ImportWorkspace(
      CommandWorkspace workspace,
      Path parent,
      Map<String, String> environment,
      BuildProgress activity)
      throws IOException {
    this.workspace = workspace;
    this.environment = environment;
    this.activity = activity;
    directory = workspace.directoryIn(parent);
  }

  /// A new empty file. None appears while a signal removes the directory.
  Path file() throws IOException {
    synchronized (workspace) {
      workspace.requireOpen();
      return Files.createFile(directory.resolve("file-" + files++));
    }
  }

  /// A name in this directory for the bytes of a slice.
  Path named(FileSlice slice) throws IOException {
    if (slice.offset() > 0) {
      return written(slice.name(), slice.size(), out -> Blob.copy(slice::open, out)).file();
    }
    synchronized (workspace) {
      workspace.requireOpen();
      return Files.createSymbolicLink(
          directory.resolve("file-" + files++), slice.file().toRealPath());
    }
  }

  BuilderProgram tool(String program, String debianPackage) throws FailureException {
    var path = Programs.find(program, environment.getOrDefault("PATH", ""));
    if (path.isEmpty()) {
      throw new FailureException(
          "this import needs %s: install it, as with \"apt install %s\""
              .formatted(program, debianPackage));
    }
    return new BuilderProgram(path.get(), environment, workspace, directory);
  }

  void requireRoom(long bytes) throws FailureException {
    var free = directory.toFile().getUsableSpace();
    if (free - BlobStore.RESERVE_BYTES < bytes) {
      throw new FailureException(
          "no room for the import: it may need %s more in %s, which has %s free. Set TMPDIR to a directory on a larger disk"
              .formatted(
                  HumanUnits.bytes(bytes + BlobStore.RESERVE_BYTES),
                  directory.getParent(),
                  HumanUnits.bytes(free)));
    }
  }

  /// Keeps a stream, which may be compressed, and closes it.
  ///
  /// @param size of the stream, or 0 if that is unknown
  FileSlice unpacked(String name, InputStream stream, long size, long bytesMax) throws IOException {
    requireRoom(size);
    try (var in = new BufferedInputStream(activity.counting(name + ": unpacking", size, stream))) {
      in.mark(8);
      var compression = SpoolFile.compression(in.readNBytes(8));
      in.reset();
      return written(
          name,
          bytesMax,
          switch (compression) {
            case "xz" -> out -> pipe(name, in, out, tool("xz", "xz-utils"), "--memlimit=1GiB");
            case "zstd" -> out -> pipe(name, in, out, tool("zstd", "zstd"), "--memory=1024MB");
            default -> out -> SpoolFile.decompress(in, out);
          });
    }
  }

  private void pipe(
      String name, InputStream in, OutputStream out, BuilderProgram tool, String limit)
      throws IOException {
    var errors = file();
    var command = Subprocess.of(tool.program().toString(), "-dc", limit);
    var process = workspace.start(command.stderr(Redirect.to(errors.toFile())));
    var fed =
        CompletableFuture.supplyAsync(() -> {
          try (var input = process.getOutputStream()) {
            Blob.copy(() -> in, input);
            return "";
          } catch (IOException e) {
            return e.toString();
          }
        });
    Blob.copy(process::getInputStream, out);
    var problem =
        process.onExit().join().exitValue() == 0
            ? fed.join()
            : tool.name() + " failed: " + new String(Files.readAllBytes(errors), UTF_8).strip();
    if (!problem.isEmpty()) {
      throw new FailureException("cannot unpack %s: %s".formatted(name, problem));
    }
  }

  /// Keeps what `writer` writes, with holes in place of zeros.
  FileSlice written(String name, long bytesMax, SpoolFile.Writer writer) throws IOException {
    var file = file();
    try (var channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
      writer.writeTo(
          new BulkOutputStream() {
            @Override
            public void write(byte[] bytes, int from, int length) throws IOException {
              var end = channel.position() + length;
              if (end > bytesMax) {
                throw new FailureException(
                    "cannot import %s: it unpacks to more than %s"
                        .formatted(name, HumanUnits.bytes(bytesMax)));
              }
              if (end % STEP_BYTES < length) {
                requireRoom(length);
              }
              if (length <= CHUNK_BYTES
                  && Arrays.equals(bytes, from, from + length, ZEROS, 0, length)) {
                channel.position(end);
              }
              for (var data = ByteBuffer.wrap(bytes, from, length); channel.position() < end; ) {
                channel.write(data);
              }
            }
          });
      if (channel.position() > channel.size()) {
        channel.write(ByteBuffer.allocate(1), channel.position() - 1);
      }
    }
    return FileSlice.of(name, file);
  }

  /// Whether a file is a temporary one.
  boolean has(Path file) {
    return file.startsWith(directory);
  }
}
