package dev.skein.chaos.fault;

import dev.skein.chaos.lab.ChaosCluster;
import dev.skein.chaos.lab.ChaosNode;
import dev.skein.chaos.lab.FaultableHost;
import dev.skein.chaos.lab.Lab;
import dev.skein.chaos.lab.LabNode;
import dev.skein.common.time.RealTime;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/// A place to inject a fault, with the fault's settings.
///
/// @param member the affected node
/// @param options values of the fault's own options, by name; checked
/// @param lasts intended duration
/// @param deadman delay until the fault undoes itself
/// @param random for the fault's random choices
/// @param fault the fault's name, for [ActiveFault]
/// @param armed the dead-man process, once it is started
@RealTime
public record FaultTarget(
    ChaosCluster cluster,
    ChaosNode member,
    Map<String, String> options,
    Duration lasts,
    Duration deadman,
    RandomGenerator random,
    String fault,
    AtomicReference<@Nullable DeadMansSwitch> armed) {

  /// Distinguishes faults that begin at the same moment.
  private static final AtomicInteger COUNT = new AtomicInteger();

  /// A site for any fault, which lasts until it is ended.
  public FaultTarget(
      ChaosCluster cluster,
      ChaosNode member,
      Map<String, String> options,
      Duration deadman,
      RandomGenerator random) {
    this(cluster, member, options, deadman, deadman, random, "", new AtomicReference<>());
  }

  /// The same site for a fault of this duration.
  public FaultTarget lasting(Duration time) {
    return new FaultTarget(cluster, member, options, time, deadman, random, fault, armed);
  }

  /// The same site for the named fault.
  FaultTarget named(String name) {
    return new FaultTarget(
        cluster, member, options, lasts, deadman, random, name, new AtomicReference<>());
  }

  /// The node; only if this process can reach it.
  FaultableHost host() {
    return (FaultableHost) member;
  }

  /// The node as part of a lab; only for faults that need a lab.
  LabNode node() {
    return (LabNode) member;
  }

  /// The lab; only for faults that need one.
  Lab lab() {
    return (Lab) cluster;
  }

  /// An option's value.
  public String text(String option) {
    var value = options.get(option);
    if (value == null) {
      throw new IllegalArgumentException("no value for " + option);
    }
    return value;
  }

  /// The value of a numeric option.
  public int number(String option) {
    return Integer.parseInt(text(option));
  }

  /// All other nodes.
  List<? extends ChaosNode> others() {
    return cluster.nodes().stream().filter(other -> !other.equals(member)).toList();
  }

  /// Starts the dead-man process, which undoes the fault if this process does not.
  DeadMansSwitch arm(List<List<String>> undo) throws IOException {
    var now = System.currentTimeMillis();
    var inForce =
        new ActiveFault(fault, member.name(), options.toString(), now, now + deadman.toMillis());
    var file =
        ActiveFault.file(
            cluster, "%s-%d-%d".formatted(member.name(), now, COUNT.getAndIncrement()));
    var environment = Map.<String, String>of();
    var log = cluster.directory().resolve("chaos.log");
    if (member instanceof FaultableHost machine) {
      environment = machine.startEnvironment();
      log = machine.beside("chaos.log");
    }
    var made = DeadMansSwitch.arm(deadman, undo, environment, log, inForce, file);
    armed.set(made);
    return made;
  }

  /// Starts the node's daemon unless it runs, and then disarms the dead-man process.
  void restart() throws IOException {
    host().start();
    Objects.requireNonNull(armed.get()).disarm();
  }

  /// Undoes a partial injection.
  void undo() throws IOException {
    var made = armed.get();
    if (made != null) {
      made.fire();
    }
  }

  /// The command that starts the node again if this process can't.
  List<String> startCommand() throws IOException {
    return host().startCommand();
  }
}
