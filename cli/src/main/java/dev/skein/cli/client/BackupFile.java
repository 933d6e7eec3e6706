package dev.skein.cli.client;

import com.google.gson.JsonObject;
import dev.skein.common.file.AtomicFile;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Base64;
import java.util.Objects;

/// A backup in a file of this machine. The daemon seals and opens it.

public final class BackupFile {
  /// The time limit for a client that moves a backup, in seconds.
  public static final int TIMEOUT_SECONDS = 900;

  private final Path file;

  /// @throws IOException if the path names a directory or a device, or lies in no directory
  public BackupFile(Path file) throws IOException {
    if (Files.exists(file) && !Files.isRegularFile(file)) {
      throw new IOException(file + " is not a regular file");
    }
    // Renaming onto a symbolic link would replace the link.
    this.file = Files.exists(file) ? file.toRealPath() : file.toAbsolutePath();
    if (!Files.isDirectory(directory())) {
      throw new IOException(directory() + ": no such directory");
    }
  }

  /// Saves the swarm's state with mode 0600. Replaces the file only after the new one is on disk
  /// and verified.
  ///
  /// @return as [#inspect]
  public JsonObject save(EngineClient client, byte[] passphrase) throws IOException {
    Path temporary = Files.createTempFile(directory(), ".skein-backup-", ".tmp");
    // Also after ^C.
    temporary.toFile().deleteOnExit();
    try (FileChannel out = FileChannel.open(temporary, StandardOpenOption.WRITE);
        FileChannel directory = FileChannel.open(directory())) {
      client.download(
          "/skein/v1/swarm/backup",
          with(passphrase, new JsonObject()),
          Channels.newOutputStream(out));
      out.force(true);
      JsonObject info = new BackupFile(temporary).inspect(client, passphrase);
      AtomicFile.rename(temporary, file);
      directory.force(true);
      return info;
    } finally {
      Files.deleteIfExists(temporary);
    }
  }

  /// Verifies the whole file, and returns its description.
  public JsonObject inspect(EngineClient client, byte[] passphrase) throws IOException {
    try {
      return upload(client, "/skein/v1/swarm/backup/inspect", with(passphrase, new JsonObject()));
    } catch (UnknownOutcomeException e) {
      throw new UnreachableException(
          "The daemon at " + client.endpoint() + " did not finish verifying the backup.", e);
    }
  }

  /// Restores the swarm on the client's daemon.
  ///
  /// @return as [#inspect], with the new manager's `NodeID`
  public JsonObject restore(EngineClient client, byte[] passphrase, JsonObject options)
      throws IOException {
    return upload(client, "/skein/v1/swarm/restore", with(passphrase, options));
  }

  private JsonObject upload(EngineClient client, String target, JsonObject request)
      throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      return client.upload(target, request, in);
    }
  }

  private static JsonObject with(byte[] passphrase, JsonObject options) {
    JsonObject request = options.deepCopy();
    request.addProperty("Passphrase", Base64.getEncoder().encodeToString(passphrase));
    return request;
  }

  private Path directory() {
    return Objects.requireNonNull(file.getParent());
  }
}
