package dev.skein.chaos.month;

import com.google.gson.JsonElement;
import dev.skein.chaos.lab.Lab;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.format.Json;
import dev.skein.common.time.Times;
import dev.skein.proto.v1.ClusterVolume;
import dev.skein.proto.v1.ClusterVolumeList;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/// Where the month's services and data are at one moment, as the managers say.
///
/// @param ready the nodes that are ready and active, by name
/// @param managers the number of reachable managers
/// @param replicas the running replicas of [Check#SERVICES], by node
/// @param desired the number of replicas that each of them should have
/// @param owner the node with the database's volume; empty if there is none
/// @param standby the node of its standby, if that is up to date
public record Placement(
    List<String> ready,
    long managers,
    List<Replica> replicas,
    Map<Check, Long> desired,
    String owner,
    Optional<String> standby) {

  static final int MANAGERS = 3;

  /// The nodes that the Compose file keeps the web service from.
  private static final Set<String> WITHOUT_WEB = Set.of("m1", "m2");

  /// Three intervals of the standby.
  private static final Duration STANDBY_AGE_MAX = Duration.ofSeconds(15);

  public record Replica(Check service, int slot, String node, String task) {}

  static Placement of(Lab lab) throws IOException {
    var names = new HashMap<String, String>();
    var ready = new ArrayList<String>();
    var managers = 0;
    for (var node : lab.list("/nodes")) {
      var name = Json.text(node, "Description.Hostname");
      names.put(Json.text(node, "ID"), name);
      if (Json.text(node, "Status.State").equals("ready")
          && Json.text(node, "Spec.Availability").equals("active")) {
        ready.add(name);
      }
      managers += Json.text(node, "ManagerStatus.Reachability").equals("reachable") ? 1 : 0;
    }
    var tasks = lab.list(RequestTarget.of("/tasks").filter("desired-state", "running")).asList();
    var replicas = new ArrayList<Replica>();
    var desired = new EnumMap<Check, Long>(Check.class);
    for (var service : Check.SERVICES) {
      var found = lab.object("/services/" + MonthStack.service(service));
      desired.put(service, Json.number(found, "Spec.Mode.Replicated.Replicas", 0));
      tasks.stream()
          .filter(task -> runsFor(task, Json.text(found, "ID")))
          .map(task ->
              new Replica(
                  service,
                  (int) Json.number(task, "Slot", 0),
                  names.getOrDefault(Json.text(task, "NodeID"), ""),
                  Json.text(task, "ID")))
          .sorted((one, other) -> one.node().compareTo(other.node()))
          .forEach(replicas::add);
    }
    var volume = volume(lab);
    return new Placement(
        ready.stream().sorted().toList(),
        managers,
        replicas,
        desired,
        volume.getNode(),
        standby(volume).filter(ready::contains));
  }

  private static boolean runsFor(JsonElement task, String service) {
    return Json.text(task, "ServiceID").equals(service)
        && Json.text(task, "Status.State").equals("running");
  }

  static ClusterVolume volume(Lab lab) throws IOException {
    var none = ClusterVolumeList.getDefaultInstance();
    return lab.ask(client -> client.get("/skein/v1/volumes", none)).getVolumesList().stream()
        .filter(it -> it.getName().equals(MonthStack.VOLUME) && it.getReplicasCount() > 0)
        .filter(it -> !it.hasRetired())
        .findFirst()
        .orElse(ClusterVolume.getDefaultInstance());
  }

  private static Optional<String> standby(ClusterVolume volume) {
    var standby = volume.getStandby();
    return standby.hasRound() && Times.duration(standby.getAge()).compareTo(STANDBY_AGE_MAX) <= 0
        ? Optional.of(standby.getNode())
        : Optional.empty();
  }

  List<Replica> replicas(Check service) {
    return replicas.stream().filter(replica -> replica.service() == service).toList();
  }

  /// The node of each running replica of a service.
  List<String> nodes(Check service) {
    return replicas(service).stream().map(Replica::node).toList();
  }

  /// A worker without the database or its standby, if the spare machine has joined.
  Optional<String> surplusWorker() {
    return !ready.contains(MonthCluster.SPARE)
        ? Optional.empty()
        : ready.reversed().stream()
            .filter(node -> !node.equals(owner) && !standby.equals(Optional.of(node)))
            .findFirst();
  }

  /// The services that run more or fewer replicas than they should.
  public List<Check> unconverged() {
    return Check.SERVICES.stream()
        .filter(service -> replicas(service).size() != desired.getOrDefault(service, 0L))
        .toList();
  }

  /// The redundancy that is missing, with a description.
  ///
  /// @param avoided the nodes that need no web replica, from [CrashLoops]
  public Map<Check, String> lacking(Set<String> avoided) {
    var lacking = new EnumMap<Check, String>(Check.class);
    var web = nodes(Check.WEB);
    var usable =
        ready.stream()
            .filter(node -> !WITHOUT_WEB.contains(node))
            .filter(node -> web.contains(node) || !avoided.contains(node))
            .toList();
    if (Set.copyOf(web).size() < Math.min(web.size(), usable.size())) {
      lacking.put(Check.SPREAD, "the web service runs on %s of %s".formatted(web, usable));
    }
    if (managers < MANAGERS) {
      lacking.put(Check.MANAGERS, "only %d managers are reachable".formatted(managers));
    }
    if (standby.isEmpty()) {
      lacking.put(Check.STANDBY, "the volume on " + owner + " has no standby that is up to date");
    }
    return lacking;
  }
}
