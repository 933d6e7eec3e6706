package dev.skein.overlay.dns;

import dev.skein.common.net.NumericAddress;
import dev.skein.model.network.Ports;
import dev.skein.overlay.table.Overlay;
import dev.skein.proto.v1.NetworkEndpoint;
import dev.skein.proto.v1.NetworkService;
import dev.skein.proto.v1.PortConfig;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.xbill.DNS.AAAARecord;
import org.xbill.DNS.ARecord;
import org.xbill.DNS.DClass;
import org.xbill.DNS.Name;
import org.xbill.DNS.PTRRecord;
import org.xbill.DNS.Record;
import org.xbill.DNS.ReverseMap;
import org.xbill.DNS.SRVRecord;
import org.xbill.DNS.TextParseException;
import org.xbill.DNS.Type;

/// Answers one question from one network. Pure. An empty `Optional` means that the network does not
/// have the name; an empty list, that the name has no record of the type now.
final class NameResolver {

  /// The time to live is short, so that caches follow readiness.
  private static final long TTL_SECONDS = 5;

  private static final String TASKS = "tasks.";

  /// `_PORT._PROTOCOL.SERVICE` (RFC 2782), with the port's name or target number.
  private static final Pattern PORT_OF_SERVICE = Pattern.compile("_([^.]+)\\._([^.]+)\\.(.+)");

  private final Overlay overlay;
  private final String asker;
  private final Name owner;
  private final int type;
  private final String suffix;
  private final Members members;

  /// The members of networks that a lookup considers, in this order.
  private enum Members {
    /// Stacks that share a network often use the same names, such as `db`.
    OWN_STACK,
    SERVICES,
    /// One-off containers come last, because any node can give them any name.
    CONTAINERS
  }

  private NameResolver(Overlay overlay, String asker, Record question, Members members) {
    this.asker = asker;
    this.members = members;
    this.overlay = overlay;
    owner = question.getName();
    type = question.getType();
    suffix = "." + overlay.network().getSpec().getName().toLowerCase(Locale.ROOT);
  }

  /// The answer of the first network that has the name, among the first [Members] that have it.
  ///
  /// @param asker the id of the task that asks
  static Optional<List<Record>> answer(List<Overlay> networks, String asker, Record question) {
    return Stream.of(Members.values())
        .flatMap(members ->
            networks.stream().map(each -> new NameResolver(each, asker, question, members)))
        .flatMap(names -> names.lookUp().stream())
        .findFirst()
        .map(records -> records.stream().distinct().toList());
  }

  /// The asker's own addresses in its first network, if the question is for its host name.
  static Optional<List<Record>> ownName(
      List<Overlay> networks, String asker, String hostname, Record question) {
    if (networks.isEmpty() || !question.getName().toString(true).equalsIgnoreCase(hostname)) {
      return Optional.empty();
    }
    var first = networks.getFirst();
    var own = first.endpoints().stream().filter(each -> each.getId().equals(asker)).toList();
    return Optional.of(
        new NameResolver(first, asker, question, Members.SERVICES).records(addresses(own)));
  }

  private Optional<List<Record>> lookUp() {
    if (type == Type.PTR) {
      return reverse();
    }
    var name = owner.toString(true).toLowerCase(Locale.ROOT);
    var found = forward(name);
    return found.isEmpty() && name.endsWith(suffix)
        ? forward(name.substring(0, name.length() - suffix.length()))
        : found;
  }

  private Optional<List<Record>> forward(String name) {
    var port = PORT_OF_SERVICE.matcher(name);
    var onePort = type == Type.SRV && port.matches();
    var host = onePort ? port.group(3) : name;
    var tasks = host.startsWith(TASKS);
    var serviceName = tasks ? host.substring(TASKS.length()) : host;
    var services =
        overlay.servicesNamed(serviceName).stream()
            .filter(each -> counts(each.getOwnStack()))
            .filter(each -> isVisible(serviceName, each.getPrivateNamesList(), each.getStack()))
            .toList();
    if (services.isEmpty()) {
      var endpoints =
          overlay.endpointsNamed(name).stream()
              .filter(this::counts)
              .filter(each -> isVisible(name, each.getPrivateNamesList(), each.getStack()))
              .toList();
      return endpoints.isEmpty() ? Optional.empty() : Optional.of(records(addresses(endpoints)));
    }
    var records = new ArrayList<Record>();
    for (var service : services) {
      var self = overlay.endpoint(service, asker).filter(_ -> service.getAnswersEarly());
      if (type == Type.SRV) {
        service.getPortsList().stream()
            .filter(each -> !onePort || matches(each, port.group(1), port.group(2)))
            .forEach(each -> records.addAll(locations(service, each)));
      } else if (tasks || service.getVirtualIpsCount() == 0) {
        records.addAll(records(addresses(overlay.ready(service))));
        records.addAll(records(addresses(self.stream().toList())));
      } else if (self.isPresent()) {
        // A health check must not pass because another replica answers, and programs bind to their
        // own name.
        records.addAll(records(addresses(List.of(self.get()))));
      } else {
        records.addAll(records(parsed(service.getVirtualIpsList())));
      }
    }
    return Optional.of(records);
  }

  /// For other stacks a private name does not exist, so their lookup continues elsewhere.
  private boolean isVisible(String name, List<String> privateNames, String stack) {
    return !privateNames.contains(name) || stack.equals(overlay.stackOf(asker));
  }

  private boolean counts(NetworkEndpoint endpoint) {
    return endpoint.getServiceId().isEmpty() == (members == Members.CONTAINERS)
        && counts(endpoint.getOwnStack());
  }

  private boolean counts(String stack) {
    return members != Members.OWN_STACK
        || (!stack.isEmpty() && stack.equals(overlay.ownStackOf(asker)));
  }

  private static boolean matches(PortConfig port, String name, String protocol) {
    return Ports.protocol(port).name().equalsIgnoreCase("protocol_" + protocol)
        && (name.equalsIgnoreCase(port.getName())
            || name.equals(Integer.toString(port.getTargetPort())));
  }

  private List<Record> locations(NetworkService service, PortConfig port) {
    return overlay.ready(service).stream()
        .flatMap(this::fullName)
        .<Record>map(
            task -> new SRVRecord(owner, DClass.IN, TTL_SECONDS, 0, 1, port.getTargetPort(), task))
        .toList();
  }

  private Optional<List<Record>> reverse() {
    return overlay.endpoints().stream()
        .filter(this::counts)
        .filter(each ->
            parsed(each.getAddressesList()).map(ReverseMap::fromAddress).anyMatch(owner::equals))
        .flatMap(this::fullName)
        .findFirst()
        .map(name -> List.of(new PTRRecord(owner, DClass.IN, TTL_SECONDS, name)));
  }

  /// `TASK.NETWORK`; none if DNS can't carry that name.
  private Stream<Name> fullName(NetworkEndpoint endpoint) {
    try {
      return endpoint.getNamesCount() == 0
          ? Stream.empty()
          : Stream.of(Name.fromString(endpoint.getNames(0) + suffix, Name.root));
    } catch (TextParseException e) {
      return Stream.empty();
    }
  }

  private List<Record> records(Stream<InetAddress> addresses) {
    return addresses
        .<Record>map(address ->
            address instanceof Inet4Address
                ? new ARecord(owner, DClass.IN, TTL_SECONDS, address)
                : new AAAARecord(owner, DClass.IN, TTL_SECONDS, address))
        .filter(record -> type == Type.ANY || record.getType() == type)
        .toList();
  }

  private static Stream<InetAddress> addresses(List<NetworkEndpoint> endpoints) {
    return endpoints.stream().flatMap(endpoint -> parsed(endpoint.getAddressesList()));
  }

  private static Stream<InetAddress> parsed(List<String> addresses) {
    return addresses.stream().flatMap(text -> NumericAddress.parse(text).stream());
  }
}
