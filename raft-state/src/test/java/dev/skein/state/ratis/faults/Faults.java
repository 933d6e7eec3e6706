package dev.skein.state.ratis.faults;

import dev.skein.common.time.Wait;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/// Injects random faults, which overlap and end independently of each other.
final class Faults {
  private enum Kind {
    SLOW_DISK,
    STALLED_DISK,
    LOST_MESSAGES,
    DELAYED_MESSAGES,
    REPEATED_MESSAGES,
    RESET,
    REFUSING_PORT,
    HAND_OVER,
    MEMBERSHIP,
    CRASH,
    OUTAGE
  }

  private interface Step {
    void run() throws IOException;
  }

  private final Cluster cluster;
  private final Network network;
  private final History history;
  private final Random random;
  private final List<Kind> kinds = new ArrayList<>();
  private final Set<Member> crashed = ConcurrentHashMap.newKeySet();
  private final AtomicInteger active = new AtomicInteger();
  private final CompletableFuture<Void> over = new CompletableFuture<>();
  private final ExecutorService threads = Executors.newCachedThreadPool();

  /// Each run has its own mix, because a frequent kind of fault can hide the effects of others.
  Faults(Cluster cluster, Random random) {
    this.cluster = cluster;
    this.network = cluster.group.network();
    this.history = cluster.group.history();
    this.random = random;
    for (Kind kind : Kind.values()) {
      int weight =
          switch (kind) {
            case SLOW_DISK -> 1;
            case LOST_MESSAGES -> 2 + random.nextInt(10);
            case OUTAGE -> random.nextInt(4) / 3;
            default -> random.nextBoolean() ? 0 : 1 + random.nextInt(3);
          };
      for (int i = 0; i < weight; i++) {
        kinds.add(kind);
      }
    }
  }

  /// Injects bursts of faults for this long, and ends them all.
  void run(Duration length) {
    try (threads) {
      long end = System.nanoTime() + length.toNanos();
      while (System.nanoTime() < end && history.violations().isEmpty()) {
        injectBurst();
        // Most faults end before the next burst. Otherwise, the group would rarely work.
        var _ = within(2000, () -> active.get() == 0);
        History.Seen before = history.begin();
        var _ = within(3000, () -> !history.begin().equals(before));
        pause(200);
      }
      history.note("all faults end");
      synchronized (this) {
        over.complete(null);
      }
    }
    network.heal();
  }

  private void injectBurst() {
    // A slow follower widens most races, so it is the background of most bursts.
    if (random.nextInt(4) > 0) {
      inject(Kind.SLOW_DISK, new Random(random.nextLong()));
    }
    for (int left = 1 + random.nextInt(4); left > 0; left--) {
      pause(300);
      inject(pick(kinds), new Random(random.nextLong()));
    }
  }

  /// Chooses the worst moment for a crash: if a majority lacks an entry that was just acknowledged,
  /// all other members crash before the leader can repair that. Only the clients judge the result.
  void crashIfOnlyAMinorityHas(Member.Running leader, long index) {
    List<Member> voters =
        leader.node().members().stream().map(each -> cluster.member(each.id())).toList();
    List<Member> holders = voters.stream().filter(each -> each.mayHave(index)).toList();
    if (2 * holders.size() < voters.size() && !crashed.containsAll(holders)) {
      history.note("a majority lacks the acknowledged entry " + index);
      holders.forEach(each -> crash(each, false, 8000, new Random(index)));
    }
  }

  private void pause(int millisMax) {
    Wait.pauseUninterruptibly(Duration.ofMillis(random.nextInt(millisMax)));
  }

  private static boolean within(int millis, Wait.Condition<RuntimeException> condition) {
    return Wait.upTo(Duration.ofMillis(millis)).every(Duration.ofMillis(20)).until(condition);
  }

  private void inject(Kind kind, Random dice) {
    List<Member> all = cluster.members();
    Member any = all.get(dice.nextInt(all.size()));
    Member leader = cluster.leaders().stream().findFirst().orElse(any);
    Member target = dice.nextBoolean() ? leader : any;
    int millis = randomMillis(dice);
    switch (kind) {
      case SLOW_DISK -> {
        // Mostly the same member, so that the others commit and it falls behind.
        Member slow = dice.nextInt(8) == 0 ? any : lastFollower(leader);
        Disk disk = slow.disk;
        var delay = Duration.ofMillis(20 + dice.nextInt(600));
        during(
            slow.id() + " takes " + delay.toMillis() + " ms per fsync",
            300 + dice.nextInt(1500),
            () -> disk.delay = delay,
            () -> disk.delay = Duration.ZERO);
      }
      case STALLED_DISK -> {
        Disk disk = any.disk;
        during(
            any.id() + "'s disk stalls",
            millis,
            () -> disk.stalled = true,
            () -> disk.stalled = false);
      }
      case LOST_MESSAGES ->
          onLinks("loses", target, dice, link -> link.loses = true, l -> l.loses = false);
      case DELAYED_MESSAGES -> {
        var delay = Duration.ofMillis(10 + dice.nextInt(1200));
        onLinks(
            "delays by up to " + delay.toMillis() + " ms",
            target,
            dice,
            link -> link.delayMax = delay,
            link -> link.delayMax = Duration.ZERO);
      }
      case REPEATED_MESSAGES ->
          onLinks("repeats", target, dice, link -> link.repeats = true, l -> l.repeats = false);
      case RESET -> {
        history.note("the connections to " + any.id() + " are reset");
        network.reset(stream -> stream.to.equals(any.id()));
      }
      case REFUSING_PORT ->
          during(target.id() + " refuses", millis, target.relay::refuse, target.relay::accept);
      case HAND_OVER -> inBackground(() -> cluster.handOver(leader, any));
      case MEMBERSHIP -> inBackground(() -> cluster.changeMembers(leader, any));
      case CRASH -> crash(target, dice.nextBoolean(), millis, dice);
      case OUTAGE -> all.forEach(each -> crash(each, true, dice.nextInt(2000), dice));
    }
  }

  /// Most faults are short, so that the group often has a majority.
  private static int randomMillis(Random dice) {
    return 50
        + dice.nextInt(
            switch (dice.nextInt(12)) {
              case 0 -> 8000;
              case 1, 2, 3, 4, 5 -> 2500;
              default -> 400;
            });
  }

  private Member lastFollower(Member leader) {
    List<Member> followers = cluster.members().stream().filter(each -> each != leader).toList();
    return followers.getLast();
  }

  /// Affects the member's links to some others, in one direction or both, each for its own time.
  private void onLinks(
      String what,
      Member member,
      Random dice,
      Consumer<Network.Link> begin,
      Consumer<Network.Link> end) {
    boolean isolates = dice.nextBoolean();
    int directions = 1 + dice.nextInt(3);
    for (Member other : cluster.members()) {
      if (other == member || !(isolates || dice.nextBoolean())) {
        continue;
      }
      int length = randomMillis(dice);
      for (int direction = 1; direction <= 2; direction++) {
        if ((directions & direction) != 0) {
          String from = (direction == 1 ? member : other).id();
          String to = (direction == 1 ? other : member).id();
          Network.Link link = network.link(from, to);
          during(
              from + " -> " + to + " " + what,
              length,
              () -> begin.accept(link),
              () -> {
                end.accept(link);
                network.resetBroken();
              });
        }
      }
    }
  }

  private synchronized void crash(Member member, boolean powerCut, int millis, Random dice) {
    if (!over.isDone() && member.running != null && crashed.add(member)) {
      network.down.add(member.id());
      during(
          member.id() + (powerCut ? " loses power" : " is killed"),
          millis,
          () -> member.crash(powerCut, dice),
          () -> {
            history.note(member.id() + " restarts");
            member.start(List.of());
            crashed.remove(member);
          });
    }
  }

  private void during(String what, int millis, Step begin, Step end) {
    history.note(what + ", for " + millis + " ms");
    active.incrementAndGet();
    inBackground(() -> {
      begin.run();
      over.copy().completeOnTimeout(null, millis, TimeUnit.MILLISECONDS).join();
      end.run();
      active.decrementAndGet();
    });
  }

  private void inBackground(Step step) {
    threads.execute(() -> {
      try {
        step.run();
      } catch (IOException | RuntimeException e) {
        history.violation("a member did not start or stop", e + ", caused by " + e.getCause());
      }
    });
  }

  private <T> T pick(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }
}
