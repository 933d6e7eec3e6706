package dev.skein.chaos.story;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/// An application in `examples`, and what [ApplicationStoryTest] expects of it.
///
/// @param name of its case, and of its functions in `clients.sh`
/// @param stack the name of its directory and of its stack
/// @param stateful the services with volumes, without the stack's prefix
/// @param stateless the other services
/// @param setup the arguments of `stack exec` that the example asks for after the first deployment
/// @param requesters the clients that send requests
/// @param listeners the clients that only receive, on connections without keepalives
/// @param hasCompanion whether `clients.sh` has a service without data that shares an idle
///   connection with another task
record Application(
    String name,
    String stack,
    Redundancy redundancy,
    List<String> stateful,
    List<String> stateless,
    Optional<String> setup,
    List<String> requesters,
    List<String> listeners,
    boolean hasCompanion) {
  /// The writes that a failover may lose: the examples' `standby.every`, and the time for one sync.
  static final Duration STANDBY_LAG = Duration.ofSeconds(10 + 5);

  static final List<Application> ALL =
      List.of(
          new Application(
              "wordpress",
              "wordpress",
              Redundancy.STANDBY,
              List.of("db"),
              List.of("web"),
              Optional.of("db mariadb -e 'create table wordpress.drill (n int)'"),
              List.of("write", "page"),
              List.of(),
              true),
          new Application(
              "etcd",
              "etcd",
              Redundancy.QUORUM,
              List.of("etcd1", "etcd2", "etcd3"),
              List.of("client"),
              Optional.empty(),
              List.of("write"),
              List.of(),
              false),
          new Application(
              "redis",
              "redis-cluster",
              Redundancy.SHARDS,
              List.of("redis"),
              List.of(),
              Optional.of("redis redis-cli --cluster create r1:6379 r2:6379 r3:6379 --cluster-yes"),
              List.of("write"),
              List.of("r1", "r2", "r3"),
              true),
          new Application(
              "rabbitmq",
              "rabbitmq",
              Redundancy.STANDBY,
              List.of("broker"),
              List.of(),
              Optional.empty(),
              List.of("write"),
              List.of("consumer"),
              false));

  /// What the loss of a node with data means.
  enum Redundancy {
    /// One server fails over, and loses its latest writes.
    STANDBY,
    /// Two of three members continue to serve.
    QUORUM,
    /// Each of three members has data of its own, so clients wait for the node.
    SHARDS
  }

  List<String> services() {
    return Stream.concat(stateful.stream(), stateless.stream()).toList();
  }

  List<String> clients() {
    return Stream.concat(requesters.stream(), listeners.stream()).toList();
  }

  /// Whether a service, given by its full name, has volumes.
  boolean isStateful(String service) {
    return stateful.stream().anyMatch(each -> service.equals(stack + "_" + each));
  }
}
