package dev.skein.manager.plan.schedule;

/// The filters by which a node may refuse a task. Explanations list equally frequent ones in this
/// order.
public enum NodeFilter {
  NOT_READY("not ready"),
  NOT_AVAILABLE("not available for new tasks"),
  RUNTIME("runtime not available"),
  OUTDATED("skein is too old for the service"),
  VOLUME("volume missing"),
  SHARED_VOLUME("a shared volume is not"),
  SHARE("network share not mounted"),
  RESOURCES("insufficient resources"),
  CONSTRAINTS("scheduling constraints not satisfied"),
  PLATFORM("unsupported platform"),
  NETWORK("networks not available"),
  SCTP("SCTP not available"),
  PRIVILEGED("the daemon setting allow-privileged is off"),
  FENCING("fencing not available"),
  HARDWARE("TPM, firmware, machine type or CPU model not available"),
  RESERVED_PORT("host-mode port reserved for another program"),
  HOST_PORT("host-mode port already in use"),
  MAX_REPLICAS("max replicas per node limit exceeded"),
  OTHER_REPLICA("data of another replica"),
  VOLUME_CLAIMS("volume claim limit reached"),
  HELD("capacity held for the replacement of another task"),
  UNHEALTHY("tasks can't start"),
  STARTING("still starting other tasks of the service");

  private final String text;

  NodeFilter(String text) {
    this.text = text;
  }

  /// Describes the filter in a few words.
  public String text() {
    return text;
  }

  /// Returns part of a sentence, for example `insufficient resources on 2 nodes`.
  String explain(int nodes, String runtime) {
    var count = nodes == 1 ? "1 node" : nodes + " nodes";
    if (this == NOT_READY || this == NOT_AVAILABLE) {
      return count + " " + text;
    }
    return (this == RUNTIME ? "runtime " + runtime + " not available" : text) + " on " + count;
  }
}
