package dev.skein.node.support;

import dev.skein.common.text.UserText;
import dev.skein.proto.v1.Diagnosis.Finding;
import dev.skein.proto.v1.Diagnosis.Severity;
import io.grpc.Status;
import java.net.ConnectException;
import java.net.NoRouteToHostException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeoutException;

/// Makes findings. A detail says what was seen and, unless all is well, what to do.
final class Findings {
  /// The node of findings about the whole cluster. No node's label has parentheses.
  static final String CLUSTER = "(cluster)";

  private Findings() {}

  static Finding ok(String check, String detail) {
    return Finding.newBuilder().setCheck(check).setDetail(detail).setPassed(true).build();
  }

  static Finding failure(String check, String detail) {
    return Finding.newBuilder().setCheck(check).setDetail(detail).build();
  }

  static Finding warning(String check, String detail) {
    return failure(check, detail).toBuilder().setSeverity(Severity.SEVERITY_WARNING).build();
  }

  static Finding skipped(String check, String detail) {
    return failure(check, detail).toBuilder().setSeverity(Severity.SEVERITY_SKIPPED).build();
  }

  static Finding about(String node, Finding finding) {
    return finding.toBuilder().setNode(node).build();
  }

  /// The first names in alphabetical order, and how many are left out.
  static String some(List<String> names, int shownMax) {
    return UserText.some(names.stream().sorted().toList(), shownMax);
  }

  /// Why something failed, in the words of its first cause.
  static String reason(Throwable failure) {
    var status = Status.fromThrowable(failure);
    if (failure instanceof TimeoutException || status.getCode() == Status.Code.DEADLINE_EXCEEDED) {
      return "no answer in time";
    }
    var cause = failure.getCause();
    if (cause != null) {
      return reason(cause);
    }
    var ofConnect = failure instanceof ConnectException ? String.valueOf(failure.getMessage()) : "";
    if (ofConnect.contains("refused")) {
      return "connection refused";
    }
    if (ofConnect.contains("timed out")) {
      return "no answer in time";
    }
    if (failure instanceof NoRouteToHostException) {
      return "no route to host";
    }
    return Objects.requireNonNullElse(
        status.getDescription(),
        Objects.requireNonNullElse(failure.getMessage(), failure.toString()));
  }
}
