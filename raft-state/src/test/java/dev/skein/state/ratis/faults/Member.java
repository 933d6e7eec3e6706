package dev.skein.state.ratis.faults;

import dev.skein.state.ratis.LogPosition;
import dev.skein.state.ratis.RaftConfig;
import dev.skein.state.ratis.RaftListener;
import dev.skein.state.ratis.RaftMember;
import dev.skein.state.ratis.RaftTiming;
import dev.skein.state.ratis.node.RaftNode;
import dev.skein.state.seal.Keyring;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.List;
import java.util.random.RandomGenerator;

/// A real [RaftNode] on a [Disk] and behind a [Relay], through its crashes and restarts.
final class Member implements AutoCloseable {
  /// What all members of a group share.
  record Group(
      Path root,
      Keyring keys,
      RaftTiming timing,
      int snapshotEntries,
      Network network,
      History history) {}

  /// One life of the member.
  record Running(RaftNode node, WriteList state) {}

  final RaftMember self;
  final Relay relay;
  volatile Disk disk;

  /// Null while the member is down.
  volatile Running running;

  volatile boolean isRemoved;

  private final Group group;
  private final String listenHost;
  private volatile long lastIndexAtCrash = -1;
  private int lives;
  private int snapshotsReceived;
  private int restoresAtStart;

  Member(String id, Group group) throws IOException {
    this.group = group;
    // Addresses of its own, so that nothing takes its ports while it is down.
    var random = new SecureRandom();
    String net = "127.%d.%d.".formatted(128 + random.nextInt(64), random.nextInt(256));
    int host = 1 + 2 * random.nextInt(127);
    listenHost = net + (host + 1);
    try (var socket = new ServerSocket(0, 1, InetAddress.getByName(net + host))) {
      self = new RaftMember(id, net + host, socket.getLocalPort());
    }
    disk = new Disk(group.root().resolve(id + "-0"));
    relay = new Relay(group.network(), self, listenHost);
  }

  String id() {
    return self.id();
  }

  synchronized void start(List<RaftMember> first) throws IOException {
    var config =
        new RaftConfig(
            group.root().getFileName().toString(),
            self,
            listenHost,
            disk.root.resolve("raft"),
            first,
            group.timing(),
            null,
            group.snapshotEntries());
    var state = new WriteList(id(), group.history());
    var node =
        new RaftNode(config, state, group.keys(), listener(), new SecureRandom(), System::nanoTime);
    group.network().down.remove(id());
    node.start();
    restoresAtStart = state.restores();
    running = new Running(node, state);
    relay.accept();
    group.network().resetBroken();
  }

  private RaftListener listener() {
    Disk own = disk;
    return new RaftListener() {
      @Override
      public void becameLeader(long term) {
        group.history().note(id() + " leads in term " + term);
      }

      @Override
      public void removed() {
        group.history().note(id() + " knows that it was removed");
        isRemoved = true;
      }

      @Override
      public void failed(Throwable cause) {
        if (own == disk && !group.network().down.contains(id())) {
          group.history().violation("a member failed", id() + ": " + cause);
        }
      }
    };
  }

  /// Stops the member without warning. A killed process refuses connections. After a power cut they
  /// stay silent, and unsynced writes are lost.
  synchronized void crash(boolean powerCut, RandomGenerator random) throws IOException {
    Running last = running;
    lastIndexAtCrash = lastIndex(last);
    running = null;
    group.network().down.add(id());
    last.state().crash();
    group.network().reset(stream -> stream.from.equals(id()));
    if (!powerCut) {
      relay.refuse();
    }
    snapshotsReceived += last.state().restores() - restoresAtStart;
    try (Disk old = disk) {
      disk = old.crash(group.root().resolve(id() + "-" + ++lives), powerCut, random);
    } finally {
      last.node().close();
    }
  }

  /// Whether the log reaches this index.
  boolean mayHave(long index) {
    Running now = running;
    return index <= (now == null ? lastIndexAtCrash : lastIndex(now));
  }

  private static long lastIndex(Running life) {
    return life.node().lastEntry().map(LogPosition::index).orElse(-1L);
  }

  synchronized int snapshotsReceived() {
    return snapshotsReceived + (running == null ? 0 : running.state().restores() - restoresAtStart);
  }

  @Override
  public synchronized void close() {
    group.network().down.add(id());
    group.network().reset(stream -> stream.from.equals(id()));
    disk.close();
    relay.close();
    if (running != null) {
      snapshotsReceived = snapshotsReceived();
      running.node().close();
      running = null;
    }
  }
}
