package dev.skein.model.capacity;

import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.UsageHistory;
import java.util.List;

/// The lists of a [UsageHistory]. The managers' files have the values in this order.
public enum UsageMetric {
  CPUS("CPUs"),
  MEMORY("MemoryBytes"),
  READ("ReadBytes"),
  WRITTEN("WrittenBytes"),
  RECEIVED("ReceivedBytes"),
  SENT("SentBytes"),
  REQUESTS("Requests"),
  ERRORS("Errors");

  public static final List<UsageMetric> ALL = List.of(values());

  /// Stands in a history where nothing was measured.
  public static final double GAP = -1;

  /// The engine label of nodes that run on one host, so that each reports the load of all.
  public static final String SHARED_MACHINE_LABEL = "skein.shared-machine";

  private final String jsonName;

  UsageMetric(String jsonName) {
    this.jsonName = jsonName;
  }

  public static boolean sharesMachine(Node node) {
    return node.getDescription().getEngine().containsLabels(SHARED_MACHINE_LABEL);
  }

  public String jsonName() {
    return jsonName;
  }

  public List<Double> in(UsageHistory history) {
    return switch (this) {
      case CPUS -> history.getCpusList();
      case MEMORY -> history.getMemoryBytesList();
      case READ -> history.getReadBytesList();
      case WRITTEN -> history.getWrittenBytesList();
      case RECEIVED -> history.getReceivedBytesList();
      case SENT -> history.getSentBytesList();
      case REQUESTS -> history.getRequestsList();
      case ERRORS -> history.getErrorsList();
    };
  }

  public void addTo(UsageHistory.Builder history, List<Double> values) {
    switch (this) {
      case CPUS -> history.addAllCpus(values);
      case MEMORY -> history.addAllMemoryBytes(values);
      case READ -> history.addAllReadBytes(values);
      case WRITTEN -> history.addAllWrittenBytes(values);
      case RECEIVED -> history.addAllReceivedBytes(values);
      case SENT -> history.addAllSentBytes(values);
      case REQUESTS -> history.addAllRequests(values);
      case ERRORS -> history.addAllErrors(values);
    }
  }
}
