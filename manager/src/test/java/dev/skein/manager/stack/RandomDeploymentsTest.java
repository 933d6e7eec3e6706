package dev.skein.manager.stack;

import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.skein.common.time.Times;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.route.RouteText;
import dev.skein.proto.v1.DependencyCondition;
import dev.skein.proto.v1.RemoveObjectRequest;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.state.Kind;
import dev.skein.state.Kinds;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Whatever users do meanwhile, the planner neither throws nor spins, and each deployment ends.
class RandomDeploymentsTest extends StackWorld {
  private static final List<String> NAMES = List.of("one", "two", "three", "four");

  static IntStream seeds() {
    return IntStream.range(0, 5);
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void eachDeploymentEnds(int seed) {
    var random = new Random(seed);
    file.setTimeout(Times.proto(ofSeconds(60)));
    for (var step = 0; step < 60; step++) {
      var name = NAMES.get(random.nextInt(NAMES.size()));
      try {
        edit(random, name);
        act(random, name);
      } catch (Rejection _) {
        // Many of these requests are wrong.
      }
    }
    world.pass(ofSeconds(60)).pass(StackRevisions.TIMEOUT);
    assertThat(world.state().objects(Kinds.STACK).values()).noneMatch(Stacks::isDeploying);
  }

  private void edit(Random random, String name) {
    switch (random.nextInt(12)) {
      case 0 -> drop(name);
      case 1 -> job(name);
      case 2 -> publish(name, 8000 + random.nextInt(4));
      case 3 -> {
        secret("data " + random.nextInt(3));
        container(name).clearSecrets();
        useSecret(name);
      }
      case 4 -> {
        file.getContentBuilder().clearNetworks().addNetworksBuilder().setName("net");
        spec(name).getTaskTemplateBuilder().clearNetworks().addNetworksBuilder().setTarget("net");
      }
      case 5 -> {
        if (!name.equals("one")) {
          entry(name).clearDependsOn();
          depend(name, "one", DependencyCondition.forNumber(random.nextInt(3)))
              .setOptional(random.nextBoolean())
              .setRestart(random.nextBoolean());
        }
      }
      case 6 -> file.setPrune(random.nextBoolean()).setRollbackOnFailure(random.nextBoolean());
      case 7 -> spec(name).clearMode().clearEndpointSpec().clearRoutes().clearLabels();
      case 8 -> file.clearOnly().addAllOnly(random.nextInt(3) == 0 ? List.of(name) : List.of());
      case 9 -> spec(name).clearRoutes().addRoutes(RouteText.parse(route(random)));
      case 10 -> spec(name).clearRoutes().putLabels("skein.route", route(random));
      default -> container(name).clearEnv().addEnv("A=" + random.nextInt(3));
    }
  }

  private static String route(Random random) {
    return "h%d.test/%d:80%s"
        .formatted(random.nextInt(3), random.nextInt(2), random.nextInt(4) == 0 ? ",tls=off" : "");
  }

  private void act(Random random, String name) throws Rejection {
    var running = world.state().serviceByName(name);
    switch (random.nextInt(16)) {
      case 0 -> rollBack(random.nextInt(3));
      case 1 -> removeByHand(name);
      case 2 -> remove(Kinds.SECRET, "key");
      case 3 -> remove(Kinds.NETWORK, "net");
      case 4 -> createByHand(spec(name).clone().setName(random.nextBoolean() ? name : "other"));
      case 5 -> {
        if (running != null) {
          var spec = running.getSpec().toBuilder();
          spec.getEndpointSpecBuilder()
              .clearPorts()
              .addPortsBuilder()
              .setTargetPort(80)
              .setPublishedPort(8000 + random.nextInt(4));
          var update = UpdateServiceRequest.newBuilder().setRef(name).setSpec(spec);
          admit(
              new Mutation.UpdateService(
                  update.setRollback(random.nextBoolean()).build(), world.now()));
        }
      }
      case 6 -> {
        if (running != null) {
          world.running(running.getId()).forEach(world::fail);
        }
      }
      case 7 -> {
        if (random.nextInt(3) == 0) {
          commit(admission().remove(world.state(), "shop", false));
        }
      }
      case 8 -> world.changeLeader().settle();
      case 9, 10, 11 -> world.passWorking(ofSeconds(1 + random.nextInt(8)));
      default -> deploy();
    }
  }

  private void remove(Kind<?> kind, String name) throws Rejection {
    var request = RemoveObjectRequest.newBuilder().setKindValue(kind.number()).setRef(name);
    admit(new Mutation.RemoveObject(request.build()));
  }

  @Test
  void labelsThatMakeAConfigTooLargeForTheLogAreRefused() throws Rejection {
    entry("web");
    var config = file.getContentBuilder().addConfigsBuilder().setName("large");
    config.setData(ByteString.copyFrom(new byte[999 << 10]));
    deployed();
    for (var i = 0; i < 8; i++) {
      config.putLabels("label" + i, "x".repeat(4_000));
    }
    assertThatThrownBy(this::deploy).hasMessageContainingAll("config large", "exceed the limit");
  }
}
