package dev.skein.overlay.dns;

import dev.skein.common.time.Wait;
import dev.skein.host.net.Namespace;
import dev.skein.host.process.IoRunnable;
import dev.skein.host.process.Threads;
import dev.skein.overlay.table.Overlay;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.StandardProtocolFamily;
import java.nio.ByteBuffer;
import java.nio.channels.Channel;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.DatagramChannel;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.xbill.DNS.Flags;
import org.xbill.DNS.Message;
import org.xbill.DNS.OPTRecord;
import org.xbill.DNS.Opcode;
import org.xbill.DNS.Rcode;
import org.xbill.DNS.Record;
import org.xbill.DNS.Section;
import org.xbill.DNS.Type;
import org.xbill.DNS.WireParseException;

/// Serves DNS by UDP and TCP in one task's namespace, on virtual threads. Thread-safe.
public final class NameServer implements AutoCloseable {

  /// Where tasks find it, as in Docker.
  public static final String ADDRESS = "127.0.0.11";

  /// Port 53 is redirected here, so that the task may serve DNS itself. It is above the ephemeral
  /// ports, and fixed so that tracked flows still arrive after the daemon's restart.
  public static final int PORT = 61_053;

  /// One task's forwarded datagrams at a time, as in Docker; further ones are refused.
  private static final int PENDING_MAX = 1024;

  /// One task's sockets to other servers, for which its queries wait; also its TCP connections.
  private static final int SOCKETS_MAX = 64;

  static final int DATAGRAM_BYTES_MAX = 4096;

  private static final Logger LOG = LoggerFactory.getLogger(NameServer.class);
  private static final int PLAIN_DATAGRAM_BYTES = 512;
  private static final Duration PAUSE_AFTER_ERROR = Duration.ofMillis(10);

  private final DatagramChannel udp;
  private final ServerSocketChannel tcp;
  private final String taskId;
  private final String guestName;
  private final Supplier<List<Overlay>> networks;
  private final Supplier<UpstreamDns> upstream;
  private final Semaphore pending = new Semaphore(PENDING_MAX);
  private final Semaphore sockets = new Semaphore(SOCKETS_MAX, true);
  private final Semaphore connections = new Semaphore(SOCKETS_MAX);
  private final List<Thread> listeners;

  /// Starts to serve.
  ///
  /// @param guestName a VM's host name, which the managers don't know if its disk has it; or ""
  /// @param networks the task's, as they are at each query
  public NameServer(
      Namespace namespace,
      String taskId,
      String guestName,
      Supplier<List<Overlay>> networks,
      Supplier<UpstreamDns> upstream)
      throws IOException {
    this.taskId = taskId;
    this.guestName = guestName;
    this.networks = networks;
    this.upstream = upstream;
    udp = namespace.call(() -> DatagramChannel.open(StandardProtocolFamily.INET));
    ServerSocketChannel opened = null;
    try {
      udp.bind(new InetSocketAddress(ADDRESS, PORT));
      opened = namespace.call(() -> ServerSocketChannel.open(StandardProtocolFamily.INET));
      tcp = opened.bind(new InetSocketAddress(ADDRESS, PORT));
    } catch (IOException e) {
      try (udp;
          var _ = opened) {
        throw e;
      }
    }
    listeners =
        List.of(
            Thread.ofVirtual().name("dns-udp").start(() -> repeat(udp, this::receive)),
            Thread.ofVirtual().name("dns-tcp").start(() -> repeat(tcp, this::accept)));
  }

  private static void repeat(Channel channel, IoRunnable step) {
    while (channel.isOpen()) {
      try {
        step.run();
        // A task that floods its server must not keep a carrier thread.
        Wait.pauseUninterruptibly(Duration.ofNanos(1));
      } catch (ClosedChannelException e) {
        return;
      } catch (IOException e) {
        LOG.debug("dns: {}", e.toString());
        Wait.pauseUninterruptibly(PAUSE_AFTER_ERROR);
      }
    }
  }

  /// Runs a step on its own thread; false if too many run already.
  private static boolean spawn(Semaphore room, IoRunnable step) {
    if (!room.tryAcquire()) {
      return false;
    }
    Thread.startVirtualThread(() -> {
      try {
        step.run();
      } catch (IOException e) {
        LOG.debug("dns: {}", e.toString());
      } finally {
        room.release();
      }
    });
    return true;
  }

  private void receive() throws IOException {
    var buffer = ByteBuffer.allocate(DATAGRAM_BYTES_MAX);
    var client = udp.receive(buffer);
    var bytes = Arrays.copyOf(buffer.array(), buffer.position());
    var query = parse(bytes);
    var own = ownAnswer(query, false);
    if (own.isPresent()
        || !spawn(pending, () -> udp.send(ByteBuffer.wrap(forward(query, bytes, false)), client))) {
      udp.send(ByteBuffer.wrap(own.orElseGet(() -> reply(query, Rcode.REFUSED).toWire())), client);
    }
  }

  private void accept() throws IOException {
    var client = tcp.accept();
    if (!spawn(connections, () -> converse(client))) {
      client.close();
    }
  }

  private void converse(SocketChannel client) throws IOException {
    try (client) {
      while (tcp.isOpen()) {
        var bytes = UpstreamDns.read(client.socket());
        var query = parse(bytes);
        UpstreamDns.write(
            client.socket(), ownAnswer(query, true).orElseGet(() -> forward(query, bytes, true)));
        Wait.pauseUninterruptibly(Duration.ofNanos(1));
      }
    }
  }

  /// Keeps only what a reply needs. Many queries wait at once, and compressed names can make a
  /// parsed one fifty times as large as its bytes.
  static Message parse(byte[] bytes) throws IOException {
    try {
      var query = new Message(bytes);
      if (query.getQuestion() == null || query.getHeader().getFlag(Flags.QR)) {
        throw new WireParseException("no query");
      }
      var offer = query.getOPT();
      var question = query.getQuestion();
      for (var section = Section.QUESTION; section <= Section.ADDITIONAL; section++) {
        query.removeAllRecords(section);
      }
      query.addRecord(question, Section.QUESTION);
      if (offer != null) {
        query.addRecord(new OPTRecord(offer.getPayloadSize(), 0, 0), Section.ADDITIONAL);
      }
      return query;
    } catch (RuntimeException e) {
      // The parser reports some malformed records this way.
      throw new WireParseException("a malformed query", e);
    }
  }

  private byte[] forward(Message query, byte[] bytes, boolean stream) {
    var servers = upstream.get();
    var answer = Optional.<byte[]>empty();
    try {
      if (sockets.tryAcquire(UpstreamDns.PATIENCE_MILLIS, TimeUnit.MILLISECONDS)) {
        try {
          answer = servers.ask(bytes, stream);
        } finally {
          sockets.release();
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return answer.orElseGet(() -> reply(query, failure(query.getQuestion(), servers)).toWire());
  }

  /// The code for a question that no server answered. After SERVFAIL musl waits out its whole
  /// timeout, so names that can't be expected outside the cluster don't exist: all names of a task
  /// without servers, and hosts with a single label, which systemd-resolved declines.
  private static int failure(Record question, UpstreamDns upstream) {
    var isHost = question.getType() == Type.A || question.getType() == Type.AAAA;
    // The root counts as a label.
    return upstream.servers().isEmpty() || (isHost && question.getName().labels() == 2)
        ? Rcode.NXDOMAIN
        : Rcode.SERVFAIL;
  }

  private Optional<byte[]> ownAnswer(Message query, boolean stream) {
    if (query.getHeader().getOpcode() != Opcode.QUERY) {
      return Optional.of(reply(query, Rcode.NOTIMP).toWire());
    }
    var offered = query.getOPT() == null ? 0 : query.getOPT().getPayloadSize();
    var bytesMax =
        stream ? Message.MAXLENGTH : Math.clamp(offered, PLAIN_DATAGRAM_BYTES, DATAGRAM_BYTES_MAX);
    var joined = networks.get();
    return NameResolver.answer(joined, taskId, query.getQuestion())
        .or(() -> NameResolver.ownName(joined, taskId, guestName, query.getQuestion()))
        .map(records -> answer(query, records, bytesMax));
  }

  /// As many records as fit: some clients never ask again by TCP.
  private static byte[] answer(Message query, List<Record> records, int bytesMax) {
    var rotated = new ArrayList<>(records);
    // Clients take the first address. The query's id is random, so this spreads them.
    Collections.rotate(rotated, query.getHeader().getID());
    for (var count = rotated.size(); ; count = count * 3 / 4) {
      var reply = reply(query, Rcode.NOERROR);
      rotated.subList(0, count).forEach(record -> reply.addRecord(record, Section.ANSWER));
      if (count < rotated.size()) {
        reply.getHeader().setFlag(Flags.TC);
      }
      var bytes = reply.toWire();
      if (bytes.length <= bytesMax) {
        return bytes;
      }
    }
  }

  private static Message reply(Message query, int code) {
    var reply = new Message(query.getHeader().getID());
    var header = reply.getHeader();
    header.setFlag(Flags.QR);
    header.setFlag(Flags.RA);
    if (query.getHeader().getFlag(Flags.RD)) {
      header.setFlag(Flags.RD);
    }
    header.setOpcode(query.getHeader().getOpcode());
    header.setRcode(code);
    reply.addRecord(query.getQuestion(), Section.QUESTION);
    if (query.getOPT() != null) {
      reply.addRecord(new OPTRecord(DATAGRAM_BYTES_MAX, 0, 0), Section.ADDITIONAL);
    }
    return reply;
  }

  /// Stops serving and frees the port. Open connections end within seconds.
  @Override
  public void close() throws IOException {
    try (tcp) {
      udp.close();
    }
    // A socket keeps its port until the thread that waits on it has noticed.
    listeners.forEach(Threads::join);
  }
}
