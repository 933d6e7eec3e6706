package dev.skein.worker.runtime;

import com.google.protobuf.ByteString;
import dev.skein.host.cgroup.CgroupLimits;
import dev.skein.host.file.ChecksummedFile;
import dev.skein.host.process.Signal;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.DriverConfig;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import org.jspecify.annotations.Nullable;

/// A task's specification on disk, with the boot in which it was prepared: everything that the next
/// daemon needs to adopt the task.
///
/// @param bootId the id of the boot in which the task was prepared
/// @param spec the task's specification
public record TaskSpecFile(String bootId, TaskSpec spec) {

  /// The start of files from before checksums. Their tasks may still run.
  private static final int UNCHECKED = 0x534B5453;

  private static final int VERSION = 1;
  private static final int MAX_FIELD_BYTES = 4 << 20;
  private static final int MAX_ENTRIES = 100_000;

  /// Writes the file so that it survives the daemon. It need not survive a power failure: no task
  /// does, and a lost or torn file is noticed. An fsync for each of a thousand tasks would delay
  /// those of Raft's log on the same disk.
  public void write(Path file) throws IOException {
    ChecksummedFile.write(file, encode(), false);
  }

  private byte[] encode() throws IOException {
    var bytes = new ByteArrayOutputStream();
    try (var out = new DataOutputStream(bytes)) {
      out.writeInt(VERSION);
      write(out, bootId);
      write(out, spec.id());
      out.writeInt(spec.command().size());
      for (var argument : spec.command()) {
        write(out, argument);
      }
      out.writeInt(spec.env().size());
      for (var entry : spec.env().entrySet()) {
        write(out, entry.getKey());
        write(out, entry.getValue());
      }
      writeOptional(out, spec.workdir());
      writeOptional(out, spec.user());
      out.writeInt(spec.stopSignal().number());
      out.writeLong(spec.stopGrace().toNanos());
      out.writeLong(spec.limits().nanoCpus());
      out.writeLong(spec.limits().memoryBytes());
      out.writeLong(spec.limits().pids());
      write(out, spec.metadata().toByteArray());
      var options = spec.container();
      if (options != null) {
        // Last, because older daemons neither write nor read them.
        write(out, options.spec().toByteArray());
        write(out, options.logDriver().toByteArray());
      }
    }
    return bytes.toByteArray();
  }

  /// Reads the file.
  ///
  /// @throws IOException if it can't be read or is damaged, with the reason
  public static TaskSpecFile read(Path file) throws IOException {
    try (var in = new DataInputStream(new ByteArrayInputStream(content(file)))) {
      var version = in.readInt();
      if (version != VERSION) {
        throw new IOException("it has version " + version + ", this daemon reads " + VERSION);
      }
      return new TaskSpecFile(text(in), spec(in));
    } catch (NoSuchFileException e) {
      throw new IOException(file + " is missing", e);
    } catch (IOException | IllegalArgumentException e) {
      throw new IOException(file + " can't be read: " + e.getMessage(), e);
    }
  }

  private static byte[] content(Path file) throws IOException {
    if (Files.isRegularFile(file)
        && Files.size(file) > Integer.BYTES
        && Files.size(file) <= ChecksummedFile.BYTES_MAX) {
      var all = Files.readAllBytes(file);
      if (ByteBuffer.wrap(all).getInt() == UNCHECKED) {
        return Arrays.copyOfRange(all, Integer.BYTES, all.length);
      }
    }
    return ChecksummedFile.read(file);
  }

  private static TaskSpec spec(DataInputStream in) throws IOException {
    var id = text(in);
    var command = new ArrayList<String>();
    for (var left = count(in); left > 0; left--) {
      command.add(text(in));
    }
    var env = new LinkedHashMap<String, String>();
    for (var left = count(in); left > 0; left--) {
      env.put(text(in), text(in));
    }
    return new TaskSpec(
        id,
        command,
        env,
        optional(in),
        optional(in),
        new Signal(in.readInt()),
        Duration.ofNanos(in.readLong()),
        new CgroupLimits(in.readLong(), in.readLong(), in.readLong()),
        ByteString.copyFrom(bytes(in)),
        in.available() == 0
            ? null
            : new ContainerOptions(
                ContainerSpec.parseFrom(bytes(in)), DriverConfig.parseFrom(bytes(in))));
  }

  private static void write(DataOutputStream out, String text) throws IOException {
    write(out, text.getBytes(StandardCharsets.UTF_8));
  }

  private static void write(DataOutputStream out, byte[] bytes) throws IOException {
    if (bytes.length > MAX_FIELD_BYTES) {
      throw new IOException(
          "a field of the task has " + bytes.length + " bytes; the limit is " + MAX_FIELD_BYTES);
    }
    out.writeInt(bytes.length);
    out.write(bytes);
  }

  private static void writeOptional(DataOutputStream out, @Nullable String text)
      throws IOException {
    out.writeBoolean(text != null);
    if (text != null) {
      write(out, text);
    }
  }

  private static int count(DataInputStream in) throws IOException {
    var count = in.readInt();
    if (count < 0 || count > MAX_ENTRIES) {
      throw new IOException("a list of " + count + " entries");
    }
    return count;
  }

  private static byte[] bytes(DataInputStream in) throws IOException {
    var length = in.readInt();
    if (length < 0 || length > MAX_FIELD_BYTES) {
      throw new IOException("a field of " + length + " bytes");
    }
    var bytes = new byte[length];
    in.readFully(bytes);
    return bytes;
  }

  private static String text(DataInputStream in) throws IOException {
    return new String(bytes(in), StandardCharsets.UTF_8);
  }

  private static @Nullable String optional(DataInputStream in) throws IOException {
    return in.readBoolean() ? text(in) : null;
  }
}
