package dev.skein.worker.volume.copy;

import dev.skein.worker.volume.job.VolumeCopier.PermanentFailure;
import java.util.Map;
import java.util.Set;
import java.util.function.LongConsumer;
import java.util.regex.Pattern;

/// Parses rsync's output on the target, which includes the source's messages.
final class RsyncOutput {
  /// This prefix makes a dry run name each difference.
  static final String DIFFERS = "differs: ";

  private static final Pattern PROGRESS = Pattern.compile(" *(\\d{1,18}) +\\d+% .*");
  private static final Pattern FAILED_CALL =
      Pattern.compile("rsync: (?:\\[(\\w+)] )?(.*) \\((\\d+)\\)");

  /// The errors that another try would meet again, by their numbers.
  private static final Map<String, String> LASTING =
      Map.of(
          "1", "the daemon of the %s lacks the rights of root",
          "5", "the disk of the %s has an error",
          "13", "the daemon of the %s has no access to a file",
          "27", "a file is too large for the file system of the %s",
          "28", "the disk of the %s is full",
          "30", "the file system of the %s is read-only",
          "36", "a path is too long for the %s",
          "95", "the file system of the %s lacks extended attributes, ACLs or links",
          "122", "the disk quota of the %s is used up");

  /// These exit codes say that some files were not copied, or vanished.
  private static final Set<Integer> PARTIAL = Set.of(23, 24);

  private final LongConsumer copied;
  private String lasting = "";
  private String complaint = "";
  private String difference = "";

  /// @param copied gets the bytes so far
  RsyncOutput(LongConsumer copied) {
    this.copied = copied;
  }

  void take(String line) {
    var progress = PROGRESS.matcher(line);
    var call = FAILED_CALL.matcher(line);
    if (progress.matches()) {
      copied.accept(Long.parseLong(progress.group(1)));
    } else if (line.startsWith(DIFFERS)) {
      difference = difference.isEmpty() ? line.substring(DIFFERS.length()) : difference;
    } else if (lasting.isEmpty() && call.matches() && LASTING.containsKey(call.group(3))) {
      var node = "sender".equals(call.group(1)) ? "source" : "target";
      lasting = "%s (%s)".formatted(LASTING.get(call.group(3)).formatted(node), call.group(2));
    } else if (complaint.isEmpty()) {
      complaint = line.strip();
    }
  }

  /// Returns the first difference, or "".
  String difference() {
    return difference;
  }

  /// Returns whether rsync has done its work.
  ///
  /// @param live whether tasks may change files under it
  /// @throws PermanentFailure if it never will
  boolean succeeded(int exitCode, boolean live) throws PermanentFailure {
    if (!lasting.isEmpty()) {
      throw new PermanentFailure(lasting);
    }
    if (PARTIAL.contains(exitCode) && !live) {
      throw new PermanentFailure(failure(exitCode));
    }
    return exitCode == 0 || PARTIAL.contains(exitCode);
  }

  String failure(int exitCode) {
    return "rsync ended with code " + exitCode + (complaint.isEmpty() ? "" : ": " + complaint);
  }
}
