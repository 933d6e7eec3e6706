package dev.skein.worker.containerd;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.UnknownFieldSet;
import dev.skein.common.crypto.Sha256;
import dev.skein.containerd.ProcessRequest;
import dev.skein.containerd.WaitResponse;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.util.List;
import java.util.OptionalInt;

/// The parent of a container's first process, which knows its exit code also while containerd is
/// down. It speaks ttrpc: each message follows its length, its stream's number, its type and flags.
public final class Shim {
  /// The names of the service in containerd 1 and 2.
  private static final List<String> SERVICES =
      List.of("containerd.task.v2.Task", "containerd.task.v3.Task");

  /// Stream 1, the type of requests, and no flags.
  private static final byte[] FIRST_REQUEST = {0, 0, 0, 1, 1, 0};

  /// The field of a response that has the result.
  private static final int RESULT = 2;

  private Shim() {}

  /// Waits for the end of a container, and returns its exit code. Empty if no shim tells it.
  ///
  /// @param socket containerd's, which need not exist
  public static OptionalInt await(Path socket, String namespace, ProcessRequest process) {
    var name = socket.resolve(namespace, process.getContainerId()).toString().getBytes(UTF_8);
    var address = UnixDomainSocketAddress.of("/run/containerd/s/" + Sha256.hex(name));
    for (var service : SERVICES) {
      try (var shim = SocketChannel.open(address)) {
        send(shim, service, process);
        // A refusal has no result.
        for (var result : receive(shim).getField(RESULT).getLengthDelimitedList()) {
          var end = WaitResponse.parseFrom(result);
          if (end.hasExitedAt()) {
            return OptionalInt.of(end.getExitStatus());
          }
        }
      } catch (IOException gone) {
        break;
      }
    }
    return OptionalInt.empty();
  }

  private static void send(SocketChannel shim, String service, ProcessRequest process)
      throws IOException {
    var request = new ByteArrayOutputStream();
    var fields = CodedOutputStream.newInstance(request);
    fields.writeString(1, service);
    fields.writeString(2, "Wait");
    fields.writeMessage(3, process);
    fields.flush();
    var out = new DataOutputStream(Channels.newOutputStream(shim));
    out.writeInt(request.size());
    out.write(FIRST_REQUEST);
    request.writeTo(out);
  }

  private static UnknownFieldSet receive(SocketChannel shim) throws IOException {
    var in = new DataInputStream(Channels.newInputStream(shim));
    var length = in.readInt();
    in.skipNBytes(FIRST_REQUEST.length);
    return UnknownFieldSet.parseFrom(in.readNBytes(length));
  }
}
