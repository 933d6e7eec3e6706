package dev.skein.worker.agent.log.forward;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.skein.model.log.LogSearches;
import dev.skein.proto.v1.LogOrigin;
import dev.skein.worker.runtime.log.LogEntry;
import dev.skein.worker.runtime.log.LogStream;
import java.io.ByteArrayOutputStream;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.HashMap;
import java.util.List;

/// Writes lines as records of RFC 5424, each with its length before it (RFC 5425).
///
/// A task's text can't forge a record: it never reaches the header, it has no control character but
/// the tab, and no record is so long that a receiver would take its rest for another one.
///
/// @param host the node's host name
record SyslogRecords(String host, String nodeId) {

  /// The most bytes of a record. By default, rsyslog splits what is longer than 8,096.
  static final int BYTES_MAX = 8_000;

  /// Room for the mark of a part, and for the end of a character or an escape.
  private static final int RESERVE_BYTES = 16;

  // The facility is "user", and the severity "informational" or "error".
  private static final String INFO = "<14>1";
  private static final String ERROR = "<11>1";

  /// The records of a task's lines. A long line takes several, and all but the last have `+` after
  /// the stream's name.
  byte[] of(LogOrigin origin, List<LogEntry> entries) {
    var service = origin.getServiceName();
    var task = LogSearches.taskName(service, origin.getSlot(), nodeId) + "." + origin.getTaskId();
    var names = names(service, task);
    var records = new ByteArrayOutputStream();
    for (var entry : entries) {
      var priority = entry.stream() == LogStream.STDOUT ? INFO : ERROR;
      var header = header(priority, entry.at(), names, entry.stream().fileName());
      split(header, entry.bytes().toByteArray(), entry.partial(), records);
    }
    return records.toByteArray();
  }

  /// The records of lines of the request log.
  byte[] ofRequests(List<UnsentRequests.Line> lines) {
    var records = new ByteArrayOutputStream();
    var names = new HashMap<String, String>();
    for (var line : lines) {
      var sender = names.computeIfAbsent(line.service(), service -> names(service, "proxy"));
      var header = header(INFO, line.time(), sender, "request");
      split(header, line.text().getBytes(US_ASCII), false, records);
    }
    return records.toByteArray();
  }

  private String names(String service, String process) {
    return String.join(" ", field(host, 255), field(service, 48), field(process, 128));
  }

  private static String header(String priority, Instant time, String names, String messageId) {
    return String.join(
        " ", priority, time.truncatedTo(ChronoUnit.MICROS).toString(), names, messageId);
  }

  /// Writes a line as one or more records.
  private static void split(
      String header, byte[] line, boolean partial, ByteArrayOutputStream records) {
    var text = new ByteArrayOutputStream();
    var room = BYTES_MAX - RESERVE_BYTES - header.length();
    for (var each : line) {
      var inCharacter = (each & 0xC0) == 0x80 && text.size() < room + 3;
      if (text.size() >= room && !inCharacter) {
        write(header + "+", text, records);
      }
      if ((each >= 0 && each < ' ' && each != '\t') || each == 0x7F) {
        text.writeBytes("#%03o".formatted(each).getBytes(US_ASCII));
      } else {
        text.write(each);
      }
    }
    write(partial ? header + "+" : header, text, records);
  }

  /// Writes one record without structured data, and empties `text`.
  private static void write(String header, ByteArrayOutputStream text, ByteArrayOutputStream out) {
    var head = header + " - ";
    out.writeBytes(((head.length() + text.size()) + " " + head).getBytes(US_ASCII));
    out.writeBytes(text.toByteArray());
    text.reset();
  }

  private static String field(String text, int lengthMax) {
    var printable = text.isEmpty() ? "-" : text.replaceAll("[^!-~]", "_");
    return printable.substring(0, Math.min(lengthMax, printable.length()));
  }
}
