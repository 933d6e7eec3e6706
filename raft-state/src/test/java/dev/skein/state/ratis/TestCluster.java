package dev.skein.state.ratis;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Wait;
import dev.skein.state.StoreException;
import dev.skein.state.ratis.commit.AppliedRecord;
import dev.skein.state.ratis.node.RaftNode;
import dev.skein.state.ratis.server.RatisLogging;
import dev.skein.state.ratis.storage.RaftDirectory;
import dev.skein.state.ratis.storage.SnapshotFiles;
import dev.skein.state.seal.Keyring;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Members of one group in this JVM. Every wait has a bound and names what it waited for.
public final class TestCluster implements AutoCloseable {
  private static final AtomicInteger NEXT_ADDRESS = new AtomicInteger(1);
  public static final Duration PATIENCE = Duration.ofSeconds(60);

  /// One running member.
  public static final class Member {
    public final RaftMember id;
    public final RegisterStateMachine machine = new RegisterStateMachine();
    public final List<String> events = new CopyOnWriteArrayList<>();
    public final List<Throwable> failures = new CopyOnWriteArrayList<>();
    public final RaftNode node;
    private final AtomicInteger looks = new AtomicInteger();
    private final AtomicLong skippedNanos = new AtomicLong();

    public Member(RaftConfig config, Keyring keyring) {
      id = config.self();
      RaftListener listener =
          new RaftListener() {
            @Override
            public void becameLeader(long term) {
              events.add("leader " + term);
            }

            @Override
            public void lostLeadership(long term) {
              events.add("lost " + term);
            }

            @Override
            public void removed() {
              events.add("removed");
            }

            @Override
            public void failed(Throwable cause) {
              failures.add(cause);
            }
          };
      node = new RaftNode(config, machine, keyring, listener, new SecureRandom(), this::nanoTime);
    }

    private long nanoTime() {
      if (Thread.currentThread().getName().startsWith("raft-watch")) {
        looks.incrementAndGet();
      }
      return System.nanoTime() + skippedNanos.get();
    }

    /// Moves the member's clock forward.
    public void advance(Duration time) {
      skippedNanos.addAndGet(time.toNanos());
    }

    /// Moves the member's clock forward, and waits until its watch has seen that or has failed it.
    public void skip(Duration time) {
      advance(time);
      var before = looks.get();
      await("the watch", () -> looks.get() > before + 9 || !failures.isEmpty());
    }
  }

  private final Path root;
  private final String clusterId;
  public final Keyring keyring;
  public final Map<String, Member> members = new ConcurrentSkipListMap<>();
  private final List<RaftMember> bootstrap = new ArrayList<>();
  public int snapshotEntries = RaftConfig.SNAPSHOT_ENTRIES;
  // Long enough that a briefly busy machine elects no other leader.
  public Duration electionTimeout = Duration.ofSeconds(2);
  public Duration proposalTimeout = Duration.ofSeconds(30);
  public @Nullable Function<String, RaftTls> tls;

  static {
    RatisLogging.quiet();
  }

  public TestCluster(Path root) {
    this(root, Keyring.generate(new SecureRandom()));
  }

  /// Tests run at the same time, and Ratis tells a process's members apart only by their ids and
  /// groups. Each directory therefore has a cluster id of its own.
  public TestCluster(Path root, Keyring keyring) {
    this(root, idOf(root), keyring);
  }

  public static String idOf(Path root) {
    return "c" + Integer.toUnsignedString(root.hashCode(), Character.MAX_RADIX);
  }

  public TestCluster(Path root, String clusterId) {
    this(root, clusterId, Keyring.generate(new SecureRandom()));
  }

  private TestCluster(Path root, String clusterId, Keyring keyring) {
    this.keyring = keyring;
    this.root = root;
    this.clusterId = clusterId;
  }

  public static TestCluster of(int size, Path root) throws IOException {
    TestCluster cluster = new TestCluster(root);
    cluster.bootstrap(size);
    // Ratis does not count the vote of a member with an empty log, whose disk may have been wiped.
    // A manager never has one, because it catches up before it gets a vote.
    for (Member member : cluster.members.values()) {
      await(
          "a first entry on " + member.id.id(),
          () -> member.node.server().division().getRaftLog().getFlushIndex() >= 0);
    }
    return cluster;
  }

  public void bootstrap(int size) throws IOException {
    for (int i = 1; i <= size; i++) {
      bootstrap.add(reserve("m" + i));
    }
    for (RaftMember member : bootstrap) {
      start(member, bootstrap);
    }
  }

  public static RaftMember reserve(String id) throws IOException {
    String host = "127.0.41." + NEXT_ADDRESS.getAndIncrement();
    try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getByName(host))) {
      return new RaftMember(id, host, socket.getLocalPort());
    }
  }

  public Path directory(String id) {
    return root.resolve(id);
  }

  public RaftConfig config(RaftMember member, List<RaftMember> first) {
    RaftTiming timing =
        new RaftTiming(
            electionTimeout,
            electionTimeout.plusSeconds(1),
            proposalTimeout,
            Duration.ofSeconds(60));
    Function<String, RaftTls> secured = tls;
    return new RaftConfig(
        clusterId,
        member,
        member.host(),
        directory(member.id()),
        first,
        timing,
        secured == null ? null : secured.apply(member.id()),
        snapshotEntries);
  }

  public Member start(RaftMember member, List<RaftMember> first) throws IOException {
    Member started = new Member(config(member, first), keyring);
    started.node.start();
    members.put(member.id(), started);
    return started;
  }

  public Member joiner(String id) throws IOException {
    return start(reserve(id), List.of());
  }

  public Member member(String id) {
    return Objects.requireNonNull(members.get(id), id);
  }

  public Member restart(String id) throws IOException {
    return start(member(id).id, List.of());
  }

  public void stopAll() {
    members.values().forEach(this::stop);
  }

  public void stop(Member member) {
    member.node.close();
  }

  public Member awaitLeader(String... except) {
    List<String> excluded = List.of(except);
    List<Member> found = new ArrayList<>();
    await(
        "a leader",
        () -> {
          members.values().stream()
              .filter(member -> !excluded.contains(member.id.id()) && member.node.isLeader())
              .forEach(found::add);
          return !found.isEmpty();
        });
    return found.getLast();
  }

  public List<Member> followers() {
    Member leader = awaitLeader();
    return members.values().stream().filter(member -> member != leader).toList();
  }

  /// A successor on a busy machine may lose the election, and callers then try again.
  public boolean handsOver(String id) {
    try {
      awaitLeader().node.transferLeadership(id).orTimeout(60, TimeUnit.SECONDS).join();
      return true;
    } catch (CompletionException e) {
      assertThat(e).hasMessageContaining("it lost the election");
      return false;
    }
  }

  /// Puts through the leader, retrying while there is none. Retrying a put is harmless here.
  public AppliedRecord put(String key, String value) {
    try {
      return Wait.upTo(PATIENCE)
          .every(Duration.ofMillis(5))
          .retry(
              () ->
                  awaitLeader()
                      .node
                      .propose(RegisterStateMachine.put(key, value))
                      .get(60, TimeUnit.SECONDS),
              e -> e.getCause() instanceof StoreException);
    } catch (ExecutionException e) {
      throw new CompletionException(e.getCause());
    } catch (Exception e) {
      throw new AssertionError("no outcome for " + key, e);
    }
  }

  /// Puts a new key, and waits until each of `holders` has a snapshot that ends with it.
  public void putAndSnapshot(String key, String value, Collection<Member> holders) {
    holders.forEach(member -> member.machine.snapshotAfter(key));
    long index = put(key, value).index();
    for (Member member : holders) {
      await("a snapshot on " + member.id.id(), () -> latestSnapshot(member) >= index);
    }
  }

  public void putAndSnapshot(String key, String value) {
    putAndSnapshot(key, value, members.values());
  }

  private long latestSnapshot(Member member) {
    try {
      return SnapshotFiles.latest(RaftDirectory.read(directory(member.id.id())).snapshots())
          .getIndex();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  public void awaitEverywhere(String key, String value) {
    for (Member member : members.values()) {
      await(
          key + "=" + value + " on " + member.id.id(), () -> member.machine.get(key).equals(value));
    }
  }

  public static void await(String what, BooleanSupplier condition) {
    Wait.upTo(PATIENCE)
        .every(Duration.ofMillis(5))
        .require(what, AssertionError::new, condition::getAsBoolean);
  }

  @Override
  public void close() {
    stopAll();
  }
}
