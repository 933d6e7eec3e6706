package dev.skein.worker.agent.session;

import dev.skein.common.time.Backoff;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.random.RandomGenerator;

/// Chooses the next manager to try, and the pause before it. Uses no clock and does no I/O.
///
/// After a lost session it tries the managers in quick succession, because a dead leader has a
/// successor within a second; then the pauses between rounds grow. The tries of one round stay
/// quick, or a dead manager would cost the time in which a new leader expects the node. It follows
/// a redirect to the leader at once. Not thread-safe.
public final class ManagerFinder {

  /// The most addresses kept.
  static final int ADDRESSES_MAX = 32;

  /// The longest pause between quick tries; the actual one is random, from half of it.
  static final Duration QUICK = Duration.ofMillis(100);

  /// Quick tries after a lost session; they take about a second.
  static final int QUICK_TRIES = 15;

  /// Doublings of the quick pause after a manager was busy, at least: to 0.8 s.
  private static final int BUSY_DOUBLINGS = 3;

  /// The longest pause. It is shorter than the time that a new leader gives a node by default.
  static final Duration SLOWEST = Duration.ofSeconds(4);

  /// Redirects followed without a pause; two managers may disagree on the leader.
  static final int REDIRECTS_MAX = 3;

  private final RandomGenerator random;
  private volatile List<String> addresses;
  private int position;
  private int failures;
  private int redirects;
  // The managers that this round has tried in vain; 0 when the round is over.
  private int tried;
  private boolean atOnce = true;

  public ManagerFinder(List<String> addresses, RandomGenerator random) {
    if (addresses.isEmpty()) {
      throw new IllegalArgumentException("no manager's address is known: the node can't join");
    }
    this.random = random;
    this.addresses = limited(addresses);
    position = random.nextInt(this.addresses.size());
    // Begins with quick tries: the whole cluster may have been restarted at once.
  }

  private static List<String> limited(List<String> addresses) {
    return new LinkedHashSet<>(addresses).stream().limit(ADDRESSES_MAX).toList();
  }

  /// Takes the leader's list of managers, the leader first.
  public void known(List<String> listed) {
    if (!listed.isEmpty()) {
      addresses = limited(listed);
      position = 0;
    }
  }

  /// The managers' addresses, the likeliest leader first. Thread-safe.
  public List<String> addresses() {
    return addresses;
  }

  /// The manager to try now.
  public String next() {
    return addresses.get(position % addresses.size());
  }

  /// The tried manager accepted the session.
  public void accepted() {
    failures = 0;
    redirects = 0;
    tried = 0;
    atOnce = true;
  }

  /// The tried manager named the leader.
  public void redirected(String leader) {
    var index = addresses.indexOf(leader);
    if (index < 0) {
      var longer = new ArrayList<String>();
      longer.add(leader);
      longer.addAll(addresses);
      addresses = limited(longer);
      index = 0;
    }
    position = index;
    tried = 0;
    if (++redirects > REDIRECTS_MAX) {
      redirects = 0;
      failures++;
    } else {
      atOnce = true;
    }
  }

  /// The tried manager refused or lost the session.
  public void failed() {
    position = (position + 1) % addresses.size();
    tried = (tried + 1) % addresses.size();
    // After the quick tries, the pause doubles once in a round.
    if (failures < QUICK_TRIES || tried == 0) {
      failures++;
    }
  }

  /// The tried manager is too busy for another session.
  public void busy() {
    failures = Math.max(failures + 1, QUICK_TRIES + BUSY_DOUBLINGS);
    tried = 0;
    atOnce = false;
  }

  /// The pause before [#next] is tried.
  ///
  /// @param slack the last leader's. The quick tries of a large cluster's nodes are further apart,
  ///   or they would take the managers' time from the election
  public Duration pause(Duration slack) {
    if (atOnce) {
      atOnce = false;
      return Duration.ZERO;
    }
    // The first tries are quick; then the pauses double up to the slowest.
    var quick = Collections.max(List.of(QUICK, slack.dividedBy(2)));
    var doublings = tried > 0 ? 0 : failures - QUICK_TRIES;
    var half = new Backoff(quick, SLOWEST).delay(doublings).toNanos() / 2;
    return Duration.ofNanos(half + random.nextLong(half + 1));
  }
}
