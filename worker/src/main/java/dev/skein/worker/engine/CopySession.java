package dev.skein.worker.engine;

import com.google.protobuf.ByteString;
import dev.skein.host.archive.ConfinedTree;
import dev.skein.host.archive.TarPacker;
import dev.skein.host.archive.TarUnpacker;
import dev.skein.proto.v1.CopyRequest;
import dev.skein.proto.v1.ExecOutput;
import dev.skein.proto.v1.TerminalSize;
import dev.skein.worker.local.BlockingCalls;
import dev.skein.worker.runtime.TaskRuntime;
import dev.skein.worker.vm.VmRuntime;
import dev.skein.worker.volume.store.VolumeFileAccess;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.NoSuchFileException;
import java.util.Collection;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;

/// The node's end of `skein cp`: a session whose input or output is a tar archive. It also carries
/// the export of a VM.
final class CopySession extends InputStream implements ProcessSession {
  /// A client may pass on the output of a slow program.
  private static final int SILENT_MINUTES_MAX = 10;

  private static final int EXPORT_PART_BYTES = 64 << 10;

  private final NodeContainers containers;
  private final Collection<TaskRuntime> runtimes;
  private final CopyRequest request;

  /// An empty part marks the end.
  private final BlockingQueue<ByteString> parts = new ArrayBlockingQueue<>(2);

  private InputStream part = InputStream.nullInputStream();
  private boolean ended;

  CopySession(NodeContainers containers, Collection<TaskRuntime> runtimes, CopyRequest request) {
    this.runtimes = runtimes;
    this.containers = containers;
    this.request = request;
  }

  @Override
  public int carry(BlockingCalls.Sink<ExecOutput> sink) throws Exception {
    if (request.hasExport()) {
      var vms = runtimes.stream().filter(VmRuntime.class::isInstance).map(VmRuntime.class::cast);
      var out = new BufferedOutputStream(output(sink), EXPORT_PART_BYTES);
      vms.findAny().orElseThrow().export(request.getExport(), out);
    } else if (request.getTask().isEmpty()) {
      new VolumeFileAccess(containers.runtime().volumes()).run(request, tree -> copy(tree, sink));
    } else {
      new DockerCpService(containers).inside(request.getTask(), (_, tree) -> copy(tree, sink));
    }
    return 0;
  }

  private void copy(ConfinedTree tree, BlockingCalls.Sink<ExecOutput> sink) throws IOException {
    var path = request.getPath();
    if (request.getInward()) {
      new TarUnpacker(tree, path, null, true).copy(this, request.getSourceName());
      return;
    }
    var out = output(sink);
    try {
      if (request.getTask().isEmpty()) {
        TarPacker.packAll(tree, path, out);
      } else {
        TarPacker.pack(tree, path, out);
      }
    } catch (NoSuchFileException e) {
      throw new IOException("no such file or directory: " + path, e);
    }
  }

  private static OutputStream output(BlockingCalls.Sink<ExecOutput> sink) {
    return new DockerCpService.Outgoing(
        it -> sink.send(ExecOutput.newBuilder().setStdout(it.getData()).build()));
  }

  private InputStream filled() throws IOException {
    try {
      if (!ended && part.available() == 0) {
        var next = parts.poll(SILENT_MINUTES_MAX, TimeUnit.MINUTES);
        if (next == null) {
          throw new IOException(
              "the client has sent nothing for " + SILENT_MINUTES_MAX + " minutes");
        }
        ended = next.isEmpty();
        part = next.newInput();
      }
      return part;
    } catch (InterruptedException e) {
      throw new IOException("the client has gone", e);
    }
  }

  @Override
  public int read() throws IOException {
    return filled().read();
  }

  @Override
  public int read(byte[] bytes, int offset, int length) throws IOException {
    return length == 0 ? 0 : filled().read(bytes, offset, length);
  }

  @Override
  public void write(ByteString bytes) throws InterruptedException {
    parts.put(bytes);
  }

  @Override
  public void endInput() throws InterruptedException {
    parts.put(ByteString.EMPTY);
  }

  @Override
  public void resize(TerminalSize size) {}
}
