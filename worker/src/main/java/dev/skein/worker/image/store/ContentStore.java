package dev.skein.worker.image.store;

import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import com.google.gson.stream.JsonReader;
import com.google.gson.stream.JsonToken;
import com.google.protobuf.UnsafeByteOperations;
import dev.skein.common.crypto.Sha256;
import dev.skein.containerd.Descriptor;
import dev.skein.containerd.ReadContentRequest;
import dev.skein.containerd.ReadContentResponse;
import dev.skein.containerd.WriteAction;
import dev.skein.containerd.WriteContentRequest;
import dev.skein.containerd.WriteContentResponse;
import dev.skein.worker.containerd.Containerd;
import dev.skein.worker.containerd.ContainerdException;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.BlockingClientCall;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.io.StringReader;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.function.LongConsumer;

/// Stores manifests, configurations and packed layers by digest. containerd checks each digest
/// before it takes a file over. An interrupted download keeps its bytes, and resumes after them.
///
/// @param containerd under a lease, or the garbage collection takes what nothing refers to yet
public record ContentStore(Containerd containerd) {

  private static final int CHUNK_BYTES = 1 << 20;

  /// The most JSON values in a document. Each value takes up to a hundred times as much memory as
  /// it has bytes; real images have some hundreds.
  static final int VALUES_MAX = 20_000;

  /// The source of a file's bytes.
  @FunctionalInterface
  interface Source {
    /// The bytes from `offset` on.
    InputStream from(long offset) throws IOException;
  }

  /// Returns the digest of the bytes in the store's notation.
  static String digest(byte[] bytes) {
    return "sha256:" + Sha256.hex(bytes);
  }

  /// Reads a small document. Throws [ContainerdException] when it is not there.
  public JsonObject read(String digest) throws IOException {
    var bytes = new ByteArrayOutputStream();
    copy(digest, bytes);
    return parse(bytes.toByteArray(), digest);
  }

  /// Copies a file of any size. Throws [ContainerdException] when it is not there.
  public void copy(String digest, OutputStream out) throws IOException {
    var parts =
        containerd.stream(
            "content.v1.Content/Read",
            ReadContentRequest.newBuilder().setDigest(digest).build(),
            ReadContentResponse.getDefaultInstance());
    try {
      while (parts.hasNext()) {
        parts.next().getData().writeTo(out);
      }
    } catch (StatusRuntimeException e) {
      throw new ContainerdException("Content/Read", e);
    }
  }

  /// Parses a document of an image.
  ///
  /// @param name for the message when it is no JSON object, or has too many values
  public static JsonObject parse(byte[] bytes, String name) throws IOException {
    var text = new StringReader(new String(bytes, StandardCharsets.UTF_8));
    var reader =
        new JsonReader(text) {
          private int values;

          // The parser looks at each value once.
          @Override
          public JsonToken peek() throws IOException {
            if (++values > VALUES_MAX) {
              throw new JsonParseException("it has more than " + VALUES_MAX + " values");
            }
            return super.peek();
          }
        };
    try {
      return JsonParser.parseReader(reader).getAsJsonObject();
    } catch (JsonParseException | IllegalStateException e) {
      throw new IOException(name + " is damaged: " + e.getMessage(), e);
    }
  }

  /// Stores a file unless it is there.
  ///
  /// @param labels keep what it refers to from the garbage collection
  /// @param anew whether to discard what an earlier call has written of it
  /// @param written told how many bytes came in, each time some did
  void write(
      Descriptor file,
      Map<String, String> labels,
      boolean anew,
      Source source,
      LongConsumer written)
      throws IOException {
    var call =
        containerd.converse(
            "content.v1.Content/Write",
            WriteContentRequest.getDefaultInstance(),
            WriteContentResponse.getDefaultInstance());
    var request =
        WriteContentRequest.newBuilder()
            .setRef("skein-" + file.getDigest())
            .setTotal(file.getSize())
            .setExpected(file.getDigest());
    try {
      var present = exchange(call, request.setAction(WriteAction.STAT).build());
      var offset = anew ? 0 : present;
      written.accept(offset);
      if (offset < file.getSize()) {
        try (var body = source.from(offset)) {
          var chunk = new byte[(int) Math.min(CHUNK_BYTES, file.getSize())];
          while (offset < file.getSize()) {
            var length =
                body.readNBytes(chunk, 0, (int) Math.min(chunk.length, file.getSize() - offset));
            if (length == 0) {
              throw new IOException(file.getDigest() + " ended after " + offset + " bytes");
            }
            request.setAction(WriteAction.WRITE).setOffset(offset);
            // The chunk is free again once containerd has answered.
            exchange(
                call, request.setData(UnsafeByteOperations.unsafeWrap(chunk, 0, length)).build());
            offset += length;
            written.accept(length);
          }
        }
      }
      request.setAction(WriteAction.COMMIT).setOffset(offset).clearData().putAllLabels(labels);
      exchange(call, request.build());
    } catch (StatusException e) {
      if (e.getStatus().getCode() != Status.Code.ALREADY_EXISTS) {
        throw new ContainerdException("Content/Write", e.getStatus().asRuntimeException());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted while storing " + file.getDigest());
    } finally {
      call.cancel("done", null);
    }
  }

  /// Sends one request, and returns the number of bytes that containerd then has.
  private static long exchange(
      BlockingClientCall<WriteContentRequest, WriteContentResponse> call, WriteContentRequest next)
      throws StatusException, InterruptedException {
    call.write(next);
    var answer = call.read();
    if (answer == null) {
      throw Status.UNAVAILABLE.withDescription("containerd broke off").asException();
    }
    return answer.getOffset();
  }
}
