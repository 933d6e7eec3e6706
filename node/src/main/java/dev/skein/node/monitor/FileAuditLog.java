package dev.skein.node.monitor;

import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import dev.skein.api.http.ApiException;
import dev.skein.api.json.ProtoJson;
import dev.skein.common.text.UserText;
import dev.skein.common.time.Times;
import dev.skein.metrics.LabeledCounter;
import dev.skein.metrics.Metrics;
import dev.skein.model.access.AuditLog;
import dev.skein.proto.v1.AuditQuery;
import dev.skein.proto.v1.AuditRecord;
import dev.skein.proto.v1.AuditRecords;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The audit log as files with one JSON record to a line.
public final class FileAuditLog implements AuditLog, AutoCloseable {
  static final int TEXT_CHARS_MAX = 256;
  static final int DETAILS_MAX = 32;

  /// Different failed calls that are recorded in one minute.
  static final int FAILED_CALLS_MAX = 60;

  private static final int FILE_BYTES = 1 << 20;
  private static final int CHANGE_FILES = 100;
  private static final int REFUSAL_FILES = 10;
  private static final Set<String> LOGINS = Set.of("dashboard.link", "login", "logout");
  private static final Logger LOG = LoggerFactory.getLogger(FileAuditLog.class);

  private final String node;
  private final InstantSource clock;
  private final RotatingFiles changes;
  private final RotatingFiles refusals;
  private final RotatingFiles logins;
  private final LabeledCounter outcomes =
      new LabeledCounter("outcome", "done", "begun", "previewed", "refused", "failed", "unknown");
  private final LongAdder lost = new LongAdder();
  private volatile boolean failing;

  // Guarded by this.
  private final Set<List<String>> failedCalls = new HashSet<>();
  private long minute;

  /// Touches no file before the first record.
  ///
  /// @param node this node's host name
  public FileAuditLog(Path directory, String node, InstantSource clock) {
    this.node = node;
    this.clock = clock;
    changes = new RotatingFiles(directory, "changes", FILE_BYTES, CHANGE_FILES);
    refusals = new RotatingFiles(directory, "refusals", FILE_BYTES, REFUSAL_FILES);
    logins = new RotatingFiles(directory, "logins", FILE_BYTES, REFUSAL_FILES);
  }

  @Override
  public void record(AuditRecord.Builder record) {
    outcomes.add(Metrics.label(record.getOutcome()));
    // A viewer can cause denials and logins, and must not displace changes with them.
    var files = LOGINS.contains(record.getAction()) ? logins : changes;
    append(record.getReason().equals("denied") ? refusals : files, record);
  }

  @Override
  public void recordFailedCall(AuditRecord.Builder record) {
    if (isNew(
        List.of(record.getUser(), record.getFrom(), record.getAction(), record.getReason()))) {
      append(refusals, record);
    }
  }

  private synchronized boolean isNew(List<String> call) {
    var now = TimeUnit.MILLISECONDS.toMinutes(clock.millis());
    if (now != minute) {
      minute = now;
      failedCalls.clear();
    }
    return failedCalls.size() < FAILED_CALLS_MAX && failedCalls.add(call);
  }

  private void append(RotatingFiles files, AuditRecord.Builder record) {
    bound(record.setTime(Times.timestamp(clock.instant())).setNode(node));
    try {
      files.append((ProtoJson.toJson(record.build()) + "\n").getBytes(StandardCharsets.UTF_8));
      failing = false;
    } catch (IOException e) {
      // A full disk must not refuse the commands that free it.
      lost.increment();
      if (!failing) {
        LOG.error("the audit log loses records: {}", e.toString());
      }
      failing = true;
    }
  }

  private static void bound(AuditRecord.Builder record) {
    record
        .setUser(cut(record.getUser()))
        .setTarget(cut(record.getTarget()))
        .setId(cut(record.getId()));
    var details = record.getDetailsList();
    record.clearDetails();
    details.stream().limit(DETAILS_MAX).map(FileAuditLog::cut).forEach(record::addDetails);
    if (details.size() > DETAILS_MAX) {
      record.addDetails("...");
    }
  }

  /// Shortens a client's text, and replaces what could fake a line in a terminal.
  private static String cut(String text) {
    var chars =
        (text.length() > TEXT_CHARS_MAX ? text.substring(0, TEXT_CHARS_MAX) + "..." : text)
            .toCharArray();
    for (var i = 0; i < chars.length; i++) {
      if (Character.isISOControl(chars[i]) || Character.getType(chars[i]) == Character.FORMAT) {
        chars[i] = '?';
      }
    }
    return new String(chars);
  }

  @Override
  public AuditRecords read(AuditQuery query) {
    var tail = Math.clamp(query.getTail(), 1, TAIL_MAX);
    var found = AuditRecords.newBuilder();
    for (var files : List.of(changes, logins, refusals)) {
      try {
        read(files, query, tail, found);
      } catch (IOException e) {
        found.addWarnings("%s can't read its audit log: %s".formatted(node, e));
      }
    }
    if (lost.sum() > 0) {
      found.addWarnings(
          "%s could not write %s".formatted(node, UserText.count(lost.sum(), "record")));
    }
    return AuditLog.latest(found, tail);
  }

  /// Reads backward, so that the latest records cost only the last file.
  private void read(RotatingFiles files, AuditQuery query, int tail, AuditRecords.Builder found)
      throws IOException {
    var matches = new ArrayDeque<AuditRecord>();
    for (var file : files.files().reversed()) {
      var damaged = false;
      for (var lines = files.lines(file).reversed().iterator();
          lines.hasNext() && matches.size() < tail; ) {
        try {
          var record =
              ProtoJson.fromJson(
                  JsonParser.parseString(lines.next()).getAsJsonObject(),
                  AuditRecord.getDefaultInstance(),
                  true);
          if (matches(query, record)) {
            matches.addFirst(record);
          }
        } catch (JsonParseException | IllegalStateException | ApiException e) {
          damaged = true;
        }
      }
      if (damaged) {
        found.addWarnings("%s has damaged records in %s".formatted(node, file));
      }
      if (matches.size() == tail) {
        break;
      }
    }
    found.addAllRecords(matches);
  }

  private static boolean matches(AuditQuery query, AuditRecord record) {
    return Times.compare(record.getTime(), query.getSince()) >= 0
        && (!query.hasUntil() || Times.compare(record.getTime(), query.getUntil()) <= 0)
        && any(query.getNodesList(), record.getNode()::equals)
        && any(query.getUsersList(), user -> words(record.getUser()).contains(words(user)))
        && any(
            query.getActionsList(), action -> (record.getAction() + ".").startsWith(action + "."))
        && any(query.getTargetsList(), target -> mentions(record, target))
        && any(query.getOutcomesList(), record.getOutcome()::equals);
  }

  /// Whether the name is the record's target, or is among the values of a detail, as in `To=w1`.
  private static boolean mentions(AuditRecord record, String name) {
    return name.equals(record.getId())
        || lists(record.getTarget(), name)
        || record.getDetailsList().stream()
            .map(detail -> detail.split("=", 2))
            .anyMatch(parts -> parts.length == 2 && lists(parts[1], name));
  }

  private static boolean lists(String values, String name) {
    return ("," + values + ",").contains("," + name + ",");
  }

  private static String words(String user) {
    return " " + user.replace(',', ' ') + " ";
  }

  private static <T> boolean any(List<T> wanted, Predicate<T> fits) {
    return wanted.isEmpty() || wanted.stream().anyMatch(fits);
  }

  /// Reports the records since the daemon started.
  public void report(Metrics metrics) {
    outcomes.report(
        metrics,
        "skein_audit_records_total",
        "Changes and privileged operations requested on this node.");
    metrics.counter(
        "skein_audit_lost_records_total", "Audit records that could not be written.", lost.sum());
  }

  @Override
  public void close() throws IOException {
    changes.close();
    logins.close();
    refusals.close();
  }
}
