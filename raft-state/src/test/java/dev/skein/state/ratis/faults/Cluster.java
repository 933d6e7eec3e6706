package dev.skein.state.ratis.faults;

import dev.skein.common.time.Wait;
import dev.skein.state.ratis.RaftMember;
import dev.skein.state.ratis.RaftTiming;
import dev.skein.state.ratis.node.RaftNode;
import dev.skein.state.seal.Keyring;
import java.io.IOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;

/// The members of one group, and the operations that an administrator runs on it.
final class Cluster implements AutoCloseable {
  static final Duration PATIENCE = Duration.ofSeconds(90);

  final Member.Group group;
  private final int size;
  private final Map<String, Member> members = new ConcurrentSkipListMap<>();
  private final AtomicBoolean isChanging = new AtomicBoolean();

  Cluster(Path root, int size, RaftTiming timing, Random random) {
    this.size = size;
    group =
        new Member.Group(
            root,
            Keyring.generate(new SecureRandom()),
            timing,
            20 + random.nextInt(200),
            new Network(new Random(random.nextLong()), this::readerOf),
            new History());
  }

  /// As managers do it: one begins, and the others are added.
  void form() throws IOException {
    Member first = create();
    first.start(List.of(first.self));
    while (members.size() < size) {
      Member added = create();
      added.start(List.of());
      Wait.upTo(PATIENCE)
          .every(Duration.ofMillis(20))
          .require(
              added.id() + " to join",
              () -> leaders().stream().anyMatch(it -> succeeds(it, on -> on.addPeer(added.self))));
    }
  }

  private Member create() throws IOException {
    var member = new Member("m" + (members.size() + 1), group);
    members.put(member.id(), member);
    return member;
  }

  /// Includes members whose addition failed, and removed ones that have not noticed yet.
  List<Member> members() {
    return members.values().stream().filter(member -> !member.isRemoved).toList();
  }

  Member member(String id) {
    return members.get(id);
  }

  /// The members that believe that they lead, the one with the latest term first.
  List<Member> leaders() {
    record Claim(Member member, long term) {}
    return members.values().stream()
        .<Claim>mapMulti((member, claims) -> {
          Member.Running running = member.running;
          if (running != null && running.node().isLeader()) {
            claims.accept(new Claim(member, running.node().term()));
          }
        })
        .sorted(Comparator.comparingLong(Claim::term).reversed())
        .map(Claim::member)
        .toList();
  }

  private String readerOf(String asked) {
    return leaders().reversed().stream()
        .map(Member::id)
        .filter(id -> !id.equals(asked))
        .findFirst()
        .orElse("");
  }

  void handOver(Member leader, Member successor) {
    group.history().note(leader.id() + " hands over to " + successor.id());
    var _ = succeeds(leader, node -> node.transferLeadership(successor.id()));
  }

  /// Adds a new member, or removes this one if the group has more than its size. Like the managers,
  /// it never has a leader remove itself.
  void changeMembers(Member leader, Member removable) throws IOException {
    Member.Running running = leader.running;
    if (running == null || !isChanging.compareAndSet(false, true)) {
      return;
    }
    try {
      List<RaftMember> voters = running.node().members();
      if (voters.size() <= size) {
        Member added = create();
        added.start(List.of());
        group.history().note(leader.id() + " adds " + added.id());
        var _ = succeeds(leader, node -> node.addPeer(added.self));
      } else if (removable != leader) {
        group.history().note(leader.id() + " removes " + removable.id());
        var _ = succeeds(leader, node -> node.removePeer(removable.id()));
      }
    } finally {
      isChanging.set(false);
    }
  }

  /// Runs an operation on a member, unless that is down. The operation must end.
  boolean succeeds(Member member, Function<RaftNode, CompletableFuture<?>> operation) {
    Member.Running running = member.running;
    if (running == null) {
      return false;
    }
    var outcome = operation.apply(running.node()).handle((_, failure) -> failure == null);
    if (!Wait.upTo(PATIENCE)
        .every(Duration.ofMillis(10))
        .until(() -> outcome.isDone() || !running.equals(member.running))) {
      group.history().violation("an operation never ended", "on " + member.id());
    }
    return outcome.getNow(false);
  }

  int snapshotsReceived() {
    return members.values().stream().mapToInt(Member::snapshotsReceived).sum();
  }

  @Override
  public void close() {
    members.values().parallelStream().forEach(Member::close);
    group.network().close();
  }
}
