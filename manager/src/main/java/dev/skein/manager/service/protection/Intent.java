package dev.skein.manager.service.protection;

import dev.skein.manager.route.admission.RouteLabels;
import dev.skein.manager.route.state.RouteTable;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.ServiceSpec;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;

/// Says which protections a change is meant to remove: a deployment those that its file had before,
/// and a rollback those whose types its user has named.
final class Intent {
  private final List<ServiceSpec> specs;
  private final List<RouteTable> tables;
  private final boolean isRollback;
  private final Set<LossType> named;

  /// @param replaced the specs of each file that the change replaces, the latest first
  Intent(List<List<ServiceSpec>> replaced, boolean isRollback, Set<LossType> named) {
    this.specs = replaced.stream().flatMap(List::stream).toList();
    this.tables = replaced.stream().map(Intent::table).toList();
    this.isRollback = isRollback;
    this.named = named;
  }

  private static RouteTable table(List<ServiceSpec> specs) {
    var table = new RouteTable();
    specs.forEach(spec -> table.add(RouteLabels.expected(ServiceSpec.getDefaultInstance(), spec)));
    return table;
  }

  boolean isRollback() {
    return isRollback;
  }

  /// A deployment needs consent for a port that bypasses a route. A rollback leaves the port out
  /// instead.
  boolean keepsPortsClosed() {
    return isRollback && !named.contains(LossType.LOSS_TYPE_BYPASS);
  }

  /// Whether the change is meant to remove a protection of a service.
  ///
  /// @param hadIt asked about the service's specs in the replaced files
  boolean removes(LossType type, String service, Predicate<ServiceSpec> hadIt) {
    return isRollback
        ? named.contains(type)
        : specs.stream().filter(spec -> spec.getName().equals(service)).anyMatch(hadIt);
  }

  /// Whether the change is meant to remove a protection of an address.
  ///
  /// @param hadIt asked about the routes that served the address in the replaced files
  boolean removesAt(LossType type, String address, Predicate<Route> hadIt) {
    return isRollback ? named.contains(type) : serving(address).anyMatch(hadIt);
  }

  /// Whether a service's running value stays in place of the wanted one.
  boolean keepsValue(
      LossType type, ServiceSpec running, ServiceSpec wanted, Function<ServiceSpec, ?> value) {
    var earlier = specs.stream().filter(spec -> spec.getName().equals(running.getName()));
    return keepsValue(type, earlier.map(value).toList(), value.apply(running), value.apply(wanted));
  }

  /// Whether the running value of an address stays in place of the wanted one.
  boolean keepsValueAt(LossType type, Route running, Route wanted, Function<Route, ?> value) {
    var address = Routes.address(wanted);
    // A route that a rollback brings back has not got its value from the route above it.
    return (!isRollback || Routes.address(running).equals(address))
        && keepsValue(
            type, serving(address).map(value).toList(), value.apply(running), value.apply(wanted));
  }

  /// A value that no replaced file has was set outside. It stays until a file changes its own.
  private boolean keepsValue(LossType type, List<?> earlier, Object running, Object wanted) {
    return !running.equals(wanted)
        && !earlier.contains(running)
        && (isRollback
            ? !named.contains(type)
            : (!earlier.isEmpty() && earlier.getLast().equals(wanted)));
  }

  /// Whether the maintenance mode of a service's route was set outside the files, and stays. A
  /// route that the service's latest file lacks was closed by a rollback, and not by a user.
  boolean keepsMaintenance(String service, String address) {
    var latest = specs.stream().filter(spec -> spec.getName().equals(service)).limit(1).toList();
    var own = table(latest).serving(address);
    return (latest.isEmpty() || (own != null && Routes.address(own.route()).equals(address)))
        && !named.contains(LossType.LOSS_TYPE_MAINTENANCE)
        && serving(address)
            .noneMatch(route -> route.hasMaintenance() && Routes.address(route).equals(address));
  }

  /// Whether a replaced file has a route with exactly this address.
  boolean replacesRoute(String address) {
    return serving(address).map(Routes::address).anyMatch(address::equals);
  }

  private Stream<Route> serving(String address) {
    return tables.stream()
        .map(table -> table.serving(address))
        .filter(Objects::nonNull)
        .map(RouteTable.Entry::route);
  }
}
