package dev.skein.cli.client;

import dev.skein.common.net.NumericAddress;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.SystemInfo;
import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;

/// The managers that an `ssh://` context tries while its own is down. All clients of a command
/// share it, because an upload or an exec must stay with one manager. Thread-safe.
public final class ContextManagers {
  private static final Duration LEARN_AGAIN = Duration.ofMinutes(10);

  /// A cluster without a quorum must not hold up the command that mends it.
  private static final int ANSWER_SECONDS = 10;

  private final ContextStore store;
  private final String name;
  private final DaemonAddress.Ssh own;
  private final InstantSource clock;
  private final Consumer<String> warnings;
  private DaemonAddress.Ssh current;
  private boolean hasLearned;

  /// @param own the host of the context
  public ContextManagers(
      ContextStore store,
      String name,
      DaemonAddress.Ssh own,
      InstantSource clock,
      Consumer<String> warnings) {
    this.store = store;
    this.name = name;
    this.own = own;
    this.clock = clock;
    this.warnings = warnings;
    current = own;
  }

  /// Whether a request changes the node that gets it, so that no other manager may stand in.
  static boolean changesNode(String method, String target) {
    String path = target.split("\\?", 2)[0];
    return (method.equals("DELETE") && path.matches("/(containers|images)/.*"))
        || (!method.equals("GET")
            && path.matches(
                "/volumes/.*|/\\w+/prune|/containers/create|/swarm/(init|join|leave|unlock)"
                    + "|/skein/v1/swarm/(recover|rejoin|restore)"));
  }

  DaemonAddress.Ssh own() {
    return own;
  }

  /// Logs in to the manager that has answered last, in a hurry if another could serve.
  synchronized void logIn() throws IOException {
    if (hasOthers()) {
      SshChannel.logInSoon(current);
    }
  }

  synchronized DaemonAddress.Ssh current() {
    return current;
  }

  /// Whether the context knows any manager beside its host.
  public boolean hasOthers() {
    KnownManagers known = store.managers(name);
    return known.host().equals(own.toString()) && !known.others().isEmpty();
  }

  /// Turns from a manager that does not answer to one that does. Returns false if there is none.
  synchronized boolean moveOn(DaemonAddress failed) {
    if (current.equals(failed)) {
      current = answering(failed).orElse(current);
      if (!current.equals(failed)) {
        warnings.accept(
            "%s does not answer, so this command uses %s. To start there: skein context update %s --host %2$s"
                .formatted(failed, current, name));
      }
    }
    return !current.equals(failed);
  }

  /// Returns the first machine but one that answers, and still manages the context's cluster.
  public Optional<DaemonAddress.Ssh> answering(DaemonAddress except) {
    KnownManagers known = store.managers(name);
    List<DaemonAddress.Ssh> all = new ArrayList<>(List.of(own));
    all.addAll(known.others());
    all.remove(except);
    return hasOthers()
        ? all.stream().filter(each -> manages(each, known.cluster())).findFirst()
        : Optional.empty();
  }

  private static boolean manages(DaemonAddress.Ssh machine, String cluster) {
    try (EngineClient client = new EngineClient(machine, null, ANSWER_SECONDS)) {
      SshChannel.logInSoon(machine);
      return cluster.equals(clusterId(client));
    } catch (IOException down) {
      return false;
    }
  }

  /// Only a manager tells it.
  private static String clusterId(EngineClient client) throws IOException {
    return client.get("/swarm", Cluster.getDefaultInstance()).getId();
  }

  /// Asks the context's host for the managers, unless that was done lately. It never fails.
  synchronized void learnIfDue() {
    if (hasLearned || !current.equals(own)) {
      return;
    }
    hasLearned = true;
    KnownManagers known = store.managers(name);
    Duration age = Duration.between(store.managersStoredAt(name), clock.instant()).abs();
    if (known.host().equals(own.toString()) && age.compareTo(LEARN_AGAIN) < 0) {
      return;
    }
    try (EngineClient client = new EngineClient(own, null, ANSWER_SECONDS)) {
      // This comes first, so that a host that can't tell is not asked by every command.
      store.putManagers(
          name,
          known.host().equals(own.toString())
              ? known
              : new KnownManagers(own.toString(), known.cluster(), known.logins(), List.of()));
      learn(client, Map.of());
    } catch (IOException e) {
      // The command itself reports what is wrong with its daemon.
    }
  }

  /// Stores the present managers.
  ///
  /// @param client of one of them
  /// @param reached how the user has reached further nodes, by their ids
  public synchronized void learn(EngineClient client, Map<String, DaemonAddress.Ssh> reached)
      throws IOException {
    String cluster = clusterId(client);
    KnownManagers known = store.managers(name);
    Map<String, DaemonAddress.Ssh> logins =
        new TreeMap<>(cluster.equals(known.cluster()) ? known.logins() : Map.of());
    logins.putAll(reached);
    String asked = client.get("/info", SystemInfo.getDefaultInstance()).getSwarm().getNodeId();
    if (client.endpoint() instanceof DaemonAddress.Ssh ssh) {
      logins.put(asked, ssh);
    }
    Map<String, String> addresses = new LinkedHashMap<>();
    String managers = RequestTarget.of("/nodes").filter("role", "manager");
    for (Node node : client.list(managers, Node.getDefaultInstance())) {
      addresses.put(node.getId(), node.getStatus().getAddr());
    }
    List<DaemonAddress.Ssh> others = new ArrayList<>();
    for (Map.Entry<String, String> each : addresses.entrySet()) {
      DaemonAddress.Ssh login = logins.get(each.getKey());
      others.addAll(login == null ? likeOwn(each.getValue(), addresses) : List.of(login));
    }
    others.remove(own);
    store.putManagers(name, new KnownManagers(own.toString(), cluster, logins, others));
  }

  /// The login of the context's host at another address. Only if ssh dials that host at its address
  /// in the cluster: else the addresses are private, and could be those of strangers here.
  private List<DaemonAddress.Ssh> likeOwn(String address, Map<String, String> all)
      throws IOException {
    SshCommands.Settings settings = SshCommands.Settings.of(own);
    try {
      for (InetAddress dialed : InetAddress.getAllByName(settings.get("hostname"))) {
        if (!settings.hasProxy()
            && NumericAddress.parse(address).isPresent()
            && all.values().stream()
                .map(NumericAddress::parse)
                .anyMatch(Optional.of(dialed)::equals)) {
          int port = Integer.parseInt(settings.get("port"));
          return List.of(
              new DaemonAddress.Ssh(
                  settings.get("user"), address, port == 22 ? 0 : port, "", "skein", true));
        }
      }
    } catch (UnknownHostException e) {
      // Only a jump host knows the name.
    }
    return List.of();
  }
}
