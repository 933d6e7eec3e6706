package dev.skein.manager.session.log;

import com.google.protobuf.ByteString;
import dev.skein.common.time.Times;
import dev.skein.proto.v1.LogLine;
import dev.skein.proto.v1.LogsResponse;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Merges the lines of several nodes into one stream for the client. The parts of a line stay
/// together.
///
/// A client that does not follow gets all lines ordered by time: each node sends its own in order,
/// so the next line is known once every node has sent some. A follower gets lines as they arrive. A
/// node that falls silent, even within a line, delays the others' lines for [#PATIENCE] at most;
/// its own come when it resumes. A node is asked for more once its lines are sent, so this holds
/// one message per node. Thread-safe.
final class LogMerge {

  /// Maximum lines in one response.
  static final int LINES_MAX = 256;

  /// Maximum time that the others' lines wait for a node that was asked for more.
  static final Duration PATIENCE = Duration.ofSeconds(10);

  private static final int BYTES_MAX = 128 << 10;

  private static final Comparator<Source> BY_TIME =
      Comparator.comparing(source -> Times.instant(source.head().getTimestamp()));

  private final LogClient client;
  private final boolean byTime;
  private final InstantSource clock;
  private final PriorityQueue<Source> ready;
  private final Set<Source> silent = new HashSet<>();
  private @Nullable Source speaking;
  private LogLine cut = LogLine.getDefaultInstance();
  private long turns;

  /// @param byTime whether lines are ordered by time; otherwise they come as they arrive
  LogMerge(LogClient client, boolean byTime, InstantSource clock) {
    this.client = client;
    this.byTime = byTime;
    this.clock = clock;
    var inTurn = Comparator.<Source>comparingLong(source -> source.turn);
    ready = new PriorityQueue<>(byTime ? BY_TIME.thenComparing(inTurn) : inTurn);
  }

  /// The lines of one node. Guarded by the merge.
  static final class Source {
    private final String node;
    private final ArrayDeque<LogLine> lines = new ArrayDeque<>();
    private Runnable more = () -> {};
    // Null while the node waits for the client.
    private volatile @Nullable Instant askedAt;
    private long turn;
    private boolean ended;

    private Source(String node, Instant askedAt) {
      this.node = node;
      this.askedAt = askedAt;
    }

    private LogLine head() {
      return lines.element();
    }

    /// When the others stop waiting for this node; null while it can't send.
    private @Nullable Instant patienceEnds() {
      var asked = askedAt;
      return asked == null ? null : asked.plus(PATIENCE);
    }

    private boolean isLate(Instant now) {
      var end = patienceEnds();
      return end != null && !now.isBefore(end);
    }
  }

  /// Adds a node and starts to wait for its lines.
  ///
  /// @param node the node's name, for messages
  synchronized Source open(String node) {
    var source = new Source(node, clock.instant());
    source.turn = turns++;
    silent.add(source);
    return source;
  }

  /// Adds lines of a node.
  ///
  /// @param more asks the node for more
  void add(Source source, List<LogLine> lines, Runnable more) {
    Runnable ask =
        () -> {
          source.askedAt = clock.instant();
          more.run();
        };
    if (lines.isEmpty()) {
      ask.run();
      return;
    }
    synchronized (this) {
      var fresh = source.lines.isEmpty();
      source.lines.addAll(lines);
      source.more = ask;
      source.askedAt = null;
      silent.remove(source);
      if (fresh && source != speaking) {
        source.turn = turns++;
        ready.add(source);
      }
      advance();
    }
    client.flush();
  }

  /// Stops waiting for a node that has finished or was lost.
  void end(Source source) {
    synchronized (this) {
      source.ended = true;
      silent.remove(source);
      if (source == speaking && source.lines.isEmpty()) {
        client.add(LogsResponse.newBuilder().addLines(endOfCut()).build(), () -> {});
      }
      advance();
    }
    client.flush();
  }

  /// Continues without the nodes that have delayed the others for too long.
  void tick(Instant now) {
    synchronized (this) {
      for (var late : holders().stream().filter(source -> source.isLate(now)).toList()) {
        silent.remove(late);
        if (late == speaking) {
          client.add(LogsResponse.newBuilder().addLines(endOfCut()).build(), () -> {});
        }
        if (byTime) {
          var warning =
              "node %s has sent nothing for %d s: its lines will come out of order"
                  .formatted(late.node, PATIENCE.toSeconds());
          client.add(LogsResponse.newBuilder().setWarning(warning).build(), () -> {});
        }
      }
      advance();
    }
    client.flush();
  }

  /// When the others stop waiting for the next node, or null.
  synchronized @Nullable Instant wakeAt() {
    return holders().stream()
        .map(Source::patienceEnds)
        .filter(Objects::nonNull)
        .min(Comparator.naturalOrder())
        .orElse(null);
  }

  /// The nodes that delay the others' lines.
  private Collection<Source> holders() {
    var holder = speaking;
    if (ready.isEmpty()) {
      return List.of();
    }
    return holder != null ? List.of(holder) : byTime ? silent : List.of();
  }

  private void advance() {
    var response = LogsResponse.newBuilder();
    var bytes = 0;
    var sent = new ArrayList<Runnable>();
    for (var source = next(); source != null; source = next()) {
      var line = source.lines.remove();
      response.addLines(line);
      bytes += line.getSerializedSize();
      speaking = line.getPartial() ? source : null;
      cut = line;
      if (source.lines.isEmpty()) {
        sent.add(source.more);
        if (!source.ended) {
          silent.add(source);
        } else if (speaking != null) {
          response.addLines(endOfCut());
        }
      } else if (speaking == null) {
        ready.add(source);
      }
      if (response.getLinesCount() >= LINES_MAX || bytes >= BYTES_MAX) {
        send(response, sent);
        response.clear();
        sent.clear();
        bytes = 0;
      }
    }
    send(response, sent);
  }

  /// Ends a line whose remaining parts will never come.
  private LogLine endOfCut() {
    speaking = null;
    return cut.toBuilder().setLine(ByteString.EMPTY).setPartial(false).build();
  }

  private void send(LogsResponse.Builder response, List<Runnable> sent) {
    if (response.getLinesCount() > 0) {
      var all = List.copyOf(sent);
      client.add(response.build(), () -> all.forEach(Runnable::run));
    }
  }

  /// The source of the next line; null while it is unknown.
  private @Nullable Source next() {
    var holder = speaking;
    if (holder != null) {
      return holder.lines.isEmpty() ? null : holder;
    }
    return byTime && !silent.isEmpty() ? null : ready.poll();
  }
}
