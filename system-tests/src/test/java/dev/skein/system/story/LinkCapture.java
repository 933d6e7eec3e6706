package dev.skein.system.story;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.net.Namespace;
import dev.skein.host.process.Programs;
import dev.skein.testcluster.Await;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/// All frames that crossed a node's link while some work was done, as seen from outside the node.
record LinkCapture(Path file) {
  private static final String END = "end-of-the-capture";

  /// @param hub the network between the nodes
  static LinkCapture during(Namespace hub, StoryCluster.Node node, Path directory, Await.Step work)
      throws Exception {
    var capture = new LinkCapture(Files.createTempFile(directory, node.link(), ".pcap"));
    var log = Files.createTempFile(directory, "tcpdump", ".log");
    var command =
        hub.command(
            "tcpdump", "-i", node.link(), "-B", "32768", "-U", "--immediate-mode", "-w", "-");
    var tcpdump =
        new ProcessBuilder(command)
            .redirectOutput(capture.file.toFile())
            .redirectError(log.toFile())
            .start();
    try {
      Await.soon("tcpdump listens", () -> assertThat(log).content().contains("listening on"));
      work.check();
      // Frames are written in order, so all of the work's come before this datagram.
      hub.feed(END, "socat", "-u", "-", "UDP:" + node.address() + ":9");
      Await.soon("the capture is complete", () -> assertThat(capture.contains(END)).isTrue());
    } finally {
      tcpdump.toHandle().destroy();
      tcpdump.waitFor();
    }
    assertThat(log).content().contains("\n0 packets dropped by kernel");
    return capture;
  }

  boolean contains(String text) throws IOException {
    return Files.readString(file, StandardCharsets.ISO_8859_1).contains(text);
  }

  /// One line for each packet that passes a filter of tcpdump's.
  String packets(String filter) throws IOException {
    return Programs.output(
        "sh", "-c", "tcpdump -nq -r - \"$1\" <\"$0\" 2>/dev/null", file.toString(), filter);
  }
}
