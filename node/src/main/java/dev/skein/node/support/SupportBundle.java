package dev.skein.node.support;

import com.google.protobuf.Message;
import dev.skein.api.backend.NodeDiagnostics;
import dev.skein.api.json.ProtoJson;
import dev.skein.manager.access.read.Redaction;
import dev.skein.proto.v1.BundleFile;
import dev.skein.proto.v1.Diagnosis;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.io.IOException;

/// The files of one support bundle, on their way out. Takes the secrets out and bounds the size.
/// Not thread-safe.
final class SupportBundle {
  private static final int KIND_CHARS_MAX = 8 << 20;
  private static final int CHARS_MAX = 256 << 20;

  private final ClusterState state;
  private final NodeDiagnostics.Sink sink;
  private final Redaction redaction;
  private int room = CHARS_MAX;

  /// @param state empty unless this node is a manager
  SupportBundle(ClusterState state, NodeDiagnostics.Sink sink) {
    this.state = state;
    this.sink = sink;
    redaction =
        new Redaction(
            Kinds.ALL.stream()
                .<Message>flatMap(kind -> state.objects(kind).values().stream())
                .toList());
  }

  /// Adds a file for each kind, with one object on each line.
  void addState() throws IOException, InterruptedException {
    add(SupportBundleFiles.bounded("state/index.txt", state.index() + "\n"));
    for (var kind : Kinds.ALL) {
      var file = BundleFile.newBuilder().setName("state/" + kind + ".jsonl");
      var text = new StringBuilder();
      for (var object : state.objects(kind).values()) {
        if (text.length() > KIND_CHARS_MAX) {
          file.setMissing("cut at 8 MiB");
          break;
        }
        text.append(ProtoJson.toJson(redaction.apply(object))).append('\n');
      }
      add(file.setText(text.toString()).build());
    }
  }

  void addFindings(Diagnosis diagnosis) throws IOException, InterruptedException {
    var clean = diagnosis.toBuilder();
    clean
        .getFindingsBuilderList()
        .forEach(each -> each.setDetail(redaction.sentence(each.getDetail())));
    add(
        BundleFile.newBuilder()
            .setName("doctor.json")
            .setText(ProtoJson.toJson(clean.build()) + "\n")
            .build());
  }

  /// Of a node's files, only the log has free text. The others hold names and numbers.
  void addNode(SanitizedReport reply) throws IOException, InterruptedException {
    for (var file : reply.files()) {
      add(
          file.getName().endsWith(SupportBundleFiles.LOG)
              ? file.toBuilder().setText(redaction.scrub(file.getText())).build()
              : file);
    }
  }

  void add(BundleFile file) throws IOException, InterruptedException {
    if (file.getText().length() > room) {
      sink.add(SupportBundleFiles.missing(file.getName(), "the bundle has reached 256 MiB"));
    } else {
      room -= file.getText().length();
      sink.add(file);
    }
  }
}
