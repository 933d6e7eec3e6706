package dev.skein.manager.stack;

import static dev.skein.proto.v1.DependencyCondition.DEPENDENCY_CONDITION_COMPLETED;
import static dev.skein.proto.v1.LossType.LOSS_TYPE_ADDRESS_LIST;
import static dev.skein.proto.v1.LossType.LOSS_TYPE_BACKUP;
import static dev.skein.proto.v1.LossType.LOSS_TYPE_LOGIN;
import static dev.skein.proto.v1.LossType.LOSS_TYPE_PASSWORD;
import static dev.skein.proto.v1.LossType.LOSS_TYPE_PUBLIC_PORT;
import static dev.skein.proto.v1.LossType.LOSS_TYPE_STANDBY;
import static dev.skein.proto.v1.LossType.LOSS_TYPE_TLS;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.route.RouteText;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.EditServiceRequest;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.RemoveServiceRequest;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Changes a stack in all ways, also in the middle of its deployments. After each commit, a request
/// that was refused at the last change is refused still, and each service has its protections,
/// unless a review has named the loss.
class RandomGuardsTest extends ReviewedStack {
  private static final List<String> SERVICES = List.of("one", "two", "three");
  private static final List<String> ADDRESSES =
      List.of("a.x.test", "a.x.test/p", "a.x.test/p/q", "*.x.test", "*.x.test/p", "b.x.test/r");
  private static final List<String> OPTIONS =
      List.of(
          ",basic-auth=users",
          ",forward-auth=login.test",
          ",allow=10.0.0.0/8",
          ",allow=10.1.0.0/16",
          ",allow-http");
  private static final List<String> PATHS = List.of("", "/p", "/p/q", "/r");

  /// A protection of a request or of a service. The client of a request is at `address`.
  private record Protection(LossType type, String subject, String address) {}

  private final Set<Protection> promised = new HashSet<>();
  private final List<String> story = new ArrayList<>();
  private Random random;

  static LongStream seeds() {
    var first = Long.getLong("skein.property.seed", 1);
    // With the first two, a held route hides another one's guard, and a wildcard takes a host's
    // paths. With the next two, a step must deploy the kept protections as they were reviewed. With
    // 34 and 76, a service is removed or rolled back during a deployment, and with 41, a rollback
    // brings back the route of a removed service.
    return LongStream.concat(
        LongStream.of(287, 2135, 32, 45, 34, 76, 41),
        LongStream.range(first, first + Long.getLong("skein.property.tries", 15)));
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void noProtectionEndsUnlessAReviewHasSaidSo(long seed) throws Rejection {
    random = new Random(seed);
    var repository = Repository.newBuilder().setId("nas");
    repository.getSpecBuilder().setName("nas");
    world.change(ChangeSets.create(Kinds.REPOSITORY, repository.build()));
    newFile();
    deployed();
    world.afterEachPlan(this::examine);
    var accepted = 0;
    for (var step = 0; step < 25; step++) {
      if (status().getState() == DeploymentState.DEPLOYMENT_STATE_DEPLOYED && !isEdit()) {
        assertThat(held(world.state())).as("%s", story).isEmpty();
      }
      var present = protections(world.state(), true);
      var wasDeploying = isDeploying();
      var revision = status().getRevision();
      promised.retainAll(present);
      try {
        var losses = change();
        story.add("losses " + losses.stream().map(Loss::getText).toList());
        // A deployment that goes on has had its review, and the change's review says so.
        if (!wasDeploying || status().getRevision() != revision) {
          promised.addAll(present);
        }
        promised.removeIf(it -> losses.stream().anyMatch(loss -> names(loss, it)));
        examine(world.state());
        if (losses.stream().anyMatch(loss -> loss.getText().contains("is deploying"))) {
          promised.retainAll(protections(world.state(), true));
        }
        accepted++;
      } catch (Rejection refused) {
        story.add("refused: " + refused.getMessage());
      }
      pass(random.nextInt(3) == 0 ? random.nextInt(3) : 30);
    }
    assertThat(accepted).as("%s", story).isGreaterThan(5);
  }

  private boolean isEdit() throws Rejection {
    return Stacks.latest(StackViews.stack(world.state(), "shop")).getEdited();
  }

  private boolean isDeploying() throws Rejection {
    return status().getState() == DeploymentState.DEPLOYMENT_STATE_DEPLOYING;
  }

  private void pass(int seconds) {
    for (var second = 0; second < seconds; second++) {
      world.passWorking(Duration.ofSeconds(1));
      for (var task : world.state().tasks().values()) {
        if (task.hasJobIteration()
            && task.getStatus().getState() == TaskState.TASK_STATE_RUNNING
            && random.nextBoolean()) {
          world.complete(task);
        }
      }
    }
  }

  // ---- Changes

  private List<Loss> change() throws Rejection {
    var running = names().stream().filter(SERVICES::contains).toList();
    var way = running.isEmpty() ? 0 : random.nextInt(8);
    var name = running.isEmpty() ? "" : running.get(random.nextInt(running.size()));
    story.add("way %d of %s".formatted(way, name));
    return switch (way) {
      case 0, 1, 2 -> {
        newFile();
        yield deploy().getLossesList();
      }
      case 3 -> ofRollback(rollBack(0).getLossesList());
      case 4 -> {
        var route = route(pick(ADDRESSES));
        story.add(route);
        yield edit(EditServiceRequest.newBuilder().setRef(name).addAddRoutes(route))
            .getLossesList();
      }
      case 5 -> carryOut(updating(name, spec -> vary(spec, List.of(pick(ADDRESSES))))).losses();
      case 6 -> ofRollback(carryOut(rollingBack(name)).losses());
      default -> {
        var removal = RemoveServiceRequest.newBuilder().setRef(name).build();
        yield carryOut(new Mutation.RemoveService(removal)).losses();
      }
    };
  }

  private List<Loss> ofRollback(List<Loss> losses) {
    assertThat(losses)
        .as("%s after %s", losses, story)
        .map(Loss::getType)
        .doesNotContain(
            LOSS_TYPE_PASSWORD,
            LOSS_TYPE_LOGIN,
            LOSS_TYPE_ADDRESS_LIST,
            LOSS_TYPE_TLS,
            LOSS_TYPE_STANDBY,
            LOSS_TYPE_BACKUP);
    return losses;
  }

  private void newFile() {
    file.setPrune(true).getContentBuilder().clearServices();
    var owners = ADDRESSES.stream().map(_ -> random.nextInt(SERVICES.size() + 1)).toList();
    job("migrate");
    container("migrate").addEnv("RUN=" + random.nextInt());
    for (var name : SERVICES) {
      if (name.equals("three") && random.nextInt(4) == 0) {
        continue;
      }
      var own =
          ADDRESSES.stream()
              .filter(it -> owners.get(ADDRESSES.indexOf(it)) == SERVICES.indexOf(name));
      mount(name, name);
      vary(spec(name), own.toList());
      if (random.nextBoolean()) {
        depend(name, "migrate", DEPENDENCY_CONDITION_COMPLETED);
      }
    }
  }

  private void vary(ServiceSpec.Builder spec, List<String> addresses) {
    routes(spec, addresses.stream().map(this::route).toArray(String[]::new));
    story.add(spec.getName() + spec.getRoutesList().stream().map(RouteText::format).toList());
    spec.clearStandby().clearVolumeBackup().getEndpointSpecBuilder().clearPorts();
    if (random.nextBoolean()) {
      spec.getStandbyBuilder();
    }
    if (random.nextBoolean()) {
      spec.getVolumeBackupBuilder().setRepository("nas").setSchedule("@yearly");
    }
    if (random.nextInt(3) == 0) {
      spec.getEndpointSpecBuilder().addPortsBuilder().setTargetPort(90);
    }
  }

  private String route(String address) {
    var text = new StringBuilder(address + ":80");
    OPTIONS.stream().filter(_ -> random.nextInt(3) == 0).forEach(text::append);
    return text.toString();
  }

  private String pick(List<String> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  // ---- The oracle, which shares no code with the review

  private void examine(ClusterState state) {
    assertThat(protections(state, false)).as("%s", story).containsAll(promised);
  }

  /// @param present whether to leave out what holds only because a route or a service is missing
  private static Set<Protection> protections(ClusterState state, boolean present) {
    var found = new HashSet<Protection>();
    for (var host : List.of("a.x.test", "b.x.test", "c.x.test")) {
      for (var path : PATHS) {
        var route = serving(state, host, path);
        var isClosed = route == null ? !present : !present && isHeld(state, route);
        if (route != null || isClosed) {
          found.addAll(refusals(host + path, isClosed ? null : route));
        }
      }
    }
    for (var name : SERVICES) {
      var service = state.serviceByName(name);
      var spec = service == null ? null : service.getSpec();
      if (spec == null ? !present : spec.hasStandby()) {
        found.add(new Protection(LOSS_TYPE_STANDBY, name, ""));
      }
      if (spec == null ? !present : spec.hasVolumeBackup()) {
        found.add(new Protection(LOSS_TYPE_BACKUP, name, ""));
      }
      if (spec == null ? !present : spec.getEndpointSpec().getPortsCount() == 0) {
        found.add(new Protection(LOSS_TYPE_PUBLIC_PORT, name, ""));
      }
    }
    return found;
  }

  /// @param route null if nobody is served
  private static List<Protection> refusals(String request, Route route) {
    var found = new ArrayList<Protection>();
    if (route == null || !route.getBasicAuthSecret().isEmpty()) {
      found.add(new Protection(LOSS_TYPE_PASSWORD, request, ""));
    }
    if (route == null || route.hasForwardAuth()) {
      found.add(new Protection(LOSS_TYPE_LOGIN, request, ""));
    }
    if (route == null || !route.getAllowHttp()) {
      found.add(new Protection(LOSS_TYPE_TLS, request, ""));
    }
    if (route == null || route.getAllowCount() > 0) {
      found.add(new Protection(LOSS_TYPE_ADDRESS_LIST, request, "192.0.2.1"));
      if (route == null || !route.getAllowList().contains("10.0.0.0/8")) {
        found.add(new Protection(LOSS_TYPE_ADDRESS_LIST, request, "10.2.0.1"));
      }
    }
    return found;
  }

  private static Stream<Route> held(ClusterState state) {
    return state.objects(Kinds.STACK).values().stream()
        .flatMap(it -> it.getHeldRoutesList().stream());
  }

  private static Stream<Route> removed(ClusterState state) {
    return state.clusterOrEmpty().getHeldRoutesList().stream();
  }

  private static Stream<Route> ofServices(ClusterState state) {
    return state.services().values().stream()
        .filter(service -> !service.getPendingDelete())
        .flatMap(service -> service.getSpec().getRoutesList().stream());
  }

  private static boolean isHeld(ClusterState state, Route route) {
    return ofServices(state).noneMatch(route::equals);
  }

  private static Route serving(ClusterState state, String host, String path) {
    var all = Stream.of(ofServices(state), held(state), removed(state)).flatMap(it -> it).toList();
    var site = all.stream().anyMatch(it -> it.getHost().equals(host)) ? host : "*.x.test";
    return all.stream()
        .filter(it -> it.getHost().equals(site) && (path + "/").startsWith(it.getPath() + "/"))
        .min(Comparator.comparingInt(it -> -it.getPath().length()))
        .orElse(null);
  }

  private static boolean names(Loss loss, Protection protection) {
    var subject =
        (protection.subject + "/")
            .replaceFirst("^[^.]+", loss.getSubject().startsWith("*") ? "*" : "$0");
    return loss.getType() == protection.type && subject.startsWith(loss.getSubject() + "/");
  }
}
