package dev.skein.chaos.workload;

import java.time.Duration;

/// Settings of a workload.
///
/// @param seed for the clients' random choices, which also depend on the answers
/// @param clients number of concurrent clients, 1 to [#CLIENTS_MAX]
/// @param keys number of objects, at least one for each group of [#CLIENTS_PER_KEY_MAX] clients
/// @param prefix of the objects' names; reserved for this workload
/// @param answerSeconds time limit for an answer; the client then asks the next manager
/// @param pause of each client between two operations; may be zero
public record WorkloadSettings(
    long seed, int clients, int keys, String prefix, int answerSeconds, Duration pause) {
  /// Maximum clients of a workload.
  public static final int CLIENTS_MAX = 64;

  /// Maximum clients per key: with more, the linearizability search takes too long.
  public static final int CLIENTS_PER_KEY_MAX = 8;

  /// Maximum keys of a workload.
  public static final int KEYS_MAX = 1_000;

  public WorkloadSettings {
    var groups = groups(clients);
    if (clients < 1 || clients > CLIENTS_MAX || keys < groups || keys > KEYS_MAX) {
      throw new IllegalArgumentException(
          "1 to %d clients and %d to %d keys are possible, not %d and %d"
              .formatted(CLIENTS_MAX, groups, KEYS_MAX, clients, keys));
    }
    if (answerSeconds < 1 || pause.isNegative()) {
      throw new IllegalArgumentException(
          "answers may take from 1 second on, and pauses from none: "
              + answerSeconds
              + ", "
              + pause);
    }
  }

  private static int groups(int clients) {
    return (clients + CLIENTS_PER_KEY_MAX - 1) / CLIENTS_PER_KEY_MAX;
  }

  /// An object's name.
  String key(int number) {
    return prefix + number;
  }

  /// The object that a client uses after drawing a number below `keys`. Clients form groups that
  /// share no objects.
  String keyFor(int client, int drawn) {
    var groups = groups(clients);
    var group = client / CLIENTS_PER_KEY_MAX;
    var inGroup = (keys - group + groups - 1) / groups;
    return key(drawn % inGroup * groups + group);
  }
}
