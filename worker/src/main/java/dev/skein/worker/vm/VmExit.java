package dev.skein.worker.vm;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.common.text.UserText;
import dev.skein.worker.runtime.TaskDirectory;
import dev.skein.worker.runtime.TaskExit;
import dev.skein.worker.runtime.log.LogStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.util.regex.Pattern;

/// Tells from QEMU's exit and its standard error what has ended a guest. That needs no event, so it
/// also works for a VM that ended while no daemon ran.
final class VmExit {
  private static final int TAIL_BYTES = 1024;

  /// As `jail.sh` writes it. QEMU writes a message in pieces, so this line may stand within one.
  private static final Pattern SWTPMS_LINE = Pattern.compile("swtpm: warning: [^\n]*\n");

  private VmExit() {}

  /// The last line of the task's standard error that is no warning, or "".
  static String lastWords(TaskDirectory task) throws IOException {
    try (var channel = FileChannel.open(task.log().resolve(LogStream.STDERR.fileName()))) {
      var tail = ByteBuffer.allocate(TAIL_BYTES);
      channel.read(tail, Math.max(0, channel.size() - TAIL_BYTES));
      return lastWords(UTF_8.decode(tail.flip()).toString());
    }
  }

  static String lastWords(String errors) {
    return SWTPMS_LINE
        .matcher(errors)
        .replaceAll("")
        .lines()
        .filter(line -> !line.isBlank() && !line.contains("warning: "))
        .reduce("", (_, last) -> UserText.oneLine(last));
  }

  /// @param verdict why the daemon has ended QEMU, or ""
  static TaskExit of(TaskExit qemu, String lastWords, String verdict) {
    if (qemu.lost() || qemu.oomKilled()) {
      return qemu;
    }
    // QEMU exits with 0 after a signal, as it does after a power-off.
    var signalled = lastWords.contains("terminating on signal");
    // `jail.sh` ends QEMU when swtpm has ended, and QEMU then misses swtpm.
    var lostTpm = lastWords.contains("Could not cleanly shutdown the TPM");
    if (signalled || lostTpm || (qemu.signal() != null && !verdict.isEmpty())) {
      var cause = lostTpm ? "swtpm, the guest's TPM, has ended" : "QEMU was ended by a signal";
      return TaskExit.of(TaskExit.LOST_CODE, false, qemu.at())
          .withMessage("task: " + (verdict.isEmpty() ? cause : verdict));
    }
    if (qemu.success()) {
      return qemu;
    }
    if (lastWords.contains("TPM result for CMD_INIT")) {
      return qemu.withMessage(
          "task: the TPM does not start: its state is damaged, or is from a newer swtpm. An earlier"
              + " start may have left a copy in "
              + Swtpm.LAST_GOOD);
    }
    if (lastWords.isEmpty()) {
      return qemu.code() == 1 ? qemu.withMessage("task: the guest has panicked") : qemu;
    }
    return qemu.withMessage(qemu.message() + ": " + lastWords);
  }
}
