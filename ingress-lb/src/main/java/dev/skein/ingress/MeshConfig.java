package dev.skein.ingress;

import java.net.InetAddress;
import java.time.Duration;
import java.util.Objects;

/// Settings of one node's mesh.
///
/// @param address this node's address; published ports are always served there
/// @param everyAddress whether to serve ports on all other addresses of the machine too, including
///   loopback and the other IP family; false when other nodes share the machine
/// @param eventLoopThreads 1 to [#EVENT_LOOPS_MAX]
/// @param descriptorsMax file descriptors for the clients of all ports together; a TCP connection
///   takes two, a UDP session one
/// @param tcp settings of TCP ports
/// @param udp settings of UDP ports
public record MeshConfig(
    InetAddress address,
    boolean everyAddress,
    int eventLoopThreads,
    int descriptorsMax,
    Tcp tcp,
    Udp udp) {
  /// More threads have never helped a proxy on one node.
  public static final int EVENT_LOOPS_MAX = 64;

  private static final int DEFAULT_EVENT_LOOPS = 2;

  /// Settings of TCP ports.
  ///
  /// @param connectTimeout the limit for one attempt to reach a replica
  /// @param holdTime how long a client waits while no replica answers, before it gets a reset
  /// @param connectionsPerPortMax open connections of one port; further clients get a reset
  /// @param heldPerPortMax waiting clients of one port; further ones get a reset
  /// @param avoidMax the longest time that a failing replica is skipped while another is available
  public record Tcp(
      Duration connectTimeout,
      Duration holdTime,
      int connectionsPerPortMax,
      int heldPerPortMax,
      Duration avoidMax) {
    /// 1 s to connect, 5 s held, 65,536 connections, 1,024 of them held, failing replicas skipped
    /// for up to 10 s.
    public static final Tcp DEFAULT =
        new Tcp(
            Duration.ofSeconds(1), Duration.ofSeconds(5), 65_536, 1_024, Duration.ofSeconds(10));

    /// Checks the values.
    ///
    /// @throws IllegalArgumentException when a time is negative, one other than `holdTime` is zero,
    ///   or a limit is below 1
    public Tcp {
      requirePositive("connectTimeout", connectTimeout);
      requireNotNegative("holdTime", holdTime);
      requirePositive("avoidMax", avoidMax);
      requireAtLeastOne("connectionsPerPortMax", connectionsPerPortMax);
      requireAtLeastOne("heldPerPortMax", heldPerPortMax);
    }
  }

  /// Settings of UDP ports.
  ///
  /// @param idleTimeout how long a client's session lasts without a datagram either way
  /// @param drainIdleTimeout the same for sessions on a draining replica, which end by silence
  ///   alone
  /// @param sessionsPerPortMax sessions of one port; datagrams of further clients are dropped
  public record Udp(Duration idleTimeout, Duration drainIdleTimeout, int sessionsPerPortMax) {
    /// 60 s idle, 2 s on a draining replica, 16,384 sessions.
    public static final Udp DEFAULT =
        new Udp(Duration.ofSeconds(60), Duration.ofSeconds(2), 16_384);

    /// Checks the values.
    ///
    /// @throws IllegalArgumentException when a time is not positive or the limit is below 1
    public Udp {
      requirePositive("idleTimeout", idleTimeout);
      requirePositive("drainIdleTimeout", drainIdleTimeout);
      requireAtLeastOne("sessionsPerPortMax", sessionsPerPortMax);
    }
  }

  /// Checks the values.
  ///
  /// @throws IllegalArgumentException when the number of threads is out of range or
  ///   `descriptorsMax` is below 1
  public MeshConfig {
    Objects.requireNonNull(address, "address");
    if (eventLoopThreads < 1 || eventLoopThreads > EVENT_LOOPS_MAX) {
      throw new IllegalArgumentException(
          "eventLoopThreads is %d; give 1 to %d".formatted(eventLoopThreads, EVENT_LOOPS_MAX));
    }
    requireAtLeastOne("descriptorsMax", descriptorsMax);
  }

  /// The defaults for a node: one event loop on up to three processors and two on more, only this
  /// address, and no limit on descriptors.
  public static MeshConfig defaults(InetAddress address) {
    int threads =
        Math.clamp(Runtime.getRuntime().availableProcessors() / 2, 1, DEFAULT_EVENT_LOOPS);
    return new MeshConfig(address, false, threads, Integer.MAX_VALUE, Tcp.DEFAULT, Udp.DEFAULT);
  }

  /// A copy that serves ports on every address of the machine, or only on the node's own.
  public MeshConfig withEveryAddress(boolean changed) {
    return new MeshConfig(address, changed, eventLoopThreads, descriptorsMax, tcp, udp);
  }

  /// A copy with other TCP settings.
  public MeshConfig withTcp(Tcp changed) {
    return new MeshConfig(address, everyAddress, eventLoopThreads, descriptorsMax, changed, udp);
  }

  /// A copy with other UDP settings.
  public MeshConfig withUdp(Udp changed) {
    return new MeshConfig(address, everyAddress, eventLoopThreads, descriptorsMax, tcp, changed);
  }

  /// A copy with another number of event loop threads.
  public MeshConfig withEventLoopThreads(int changed) {
    return new MeshConfig(address, everyAddress, changed, descriptorsMax, tcp, udp);
  }

  /// A copy with another limit on descriptors.
  public MeshConfig withDescriptorsMax(int changed) {
    return new MeshConfig(address, everyAddress, eventLoopThreads, changed, tcp, udp);
  }

  private static void requirePositive(String name, Duration value) {
    if (value.isNegative() || value.isZero()) {
      throw new IllegalArgumentException(name + " is " + value + "; give more than zero");
    }
  }

  private static void requireNotNegative(String name, Duration value) {
    if (value.isNegative()) {
      throw new IllegalArgumentException(name + " is " + value + "; give zero or more");
    }
  }

  private static void requireAtLeastOne(String name, int value) {
    if (value < 1) {
      throw new IllegalArgumentException(name + " is " + value + "; give 1 or more");
    }
  }
}
