package dev.skein.worker.route;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.PasswordFile;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RoutingConfig;
import dev.skein.proto.v1.RoutingUpdate;
import dev.skein.proto.v1.ServedCertificate;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

final class NodeRoutingTest {
  private static final List<MeshService> ROUTED =
      List.of(MeshService.newBuilder().addRoutes(Route.newBuilder().setHost("a")).build());
  private static final RoutingConfig CONFIG = RoutingConfig.newBuilder().setHttpsPort(8443).build();

  private final List<RoutingUpdate> served = new ArrayList<>();
  private final Disk disk = new Disk();

  private static final class Disk implements EncryptedRecord {
    byte @Nullable [] content;
    int writes;
    CompletableFuture<Void> free = CompletableFuture.completedFuture(null);

    @Override
    public Optional<byte[]> read() {
      return Optional.ofNullable(content);
    }

    @Override
    public void write(byte[] plain) {
      free.join();
      content = plain;
      writes++;
    }

    @Override
    public void delete() {
      content = null;
    }
  }

  private NodeRouting start() {
    served.clear();
    var routing =
        new NodeRouting(
            update -> {
              served.add(update);
              return CompletableFuture.completedFuture(null);
            },
            disk);
    routing.restore();
    return routing;
  }

  private static RoutingUpdate.Builder with(String name, String key) {
    return RoutingUpdate.newBuilder()
        .addCertificates(ServedCertificate.newBuilder().setName(name).setKey(key));
  }

  private static void send(NodeRouting routing, RoutingUpdate.Builder update) {
    routing.received(DispatcherMessage.newBuilder().setRouting(update).build());
  }

  @Test
  void partsReachTheMeshTogetherAndThoseOfABrokenSessionNever() {
    try (var routing = start()) {
      send(routing, with("lost", "1").setComplete(true).setMore(true));
      send(routing, with("a", "1").setComplete(true).setMore(true));
      assertThat(served).isEmpty();
      send(routing, with("b", "2").setIndex(5));
    }

    var whole = with("a", "1").mergeFrom(with("b", "2").build()).setComplete(true).setIndex(5);
    assertThat(served).containsExactly(whole.build());
    assertThat(disk.writes).as("writes without a route").isZero();
  }

  @Test
  void theNextDaemonServesTheSumOfAllUpdates() {
    var users = PasswordFile.newBuilder().setName("users");
    try (var routing = start()) {
      send(routing, with("former", "0").setComplete(true));
      routing.tableChanged(ROUTED);
      send(routing, with("a", "1").setComplete(true).setConfig(CONFIG));
      send(routing, with("b", "2").addPasswordFiles(PasswordFile.newBuilder().setName("old")));
      send(routing, with("a", "3").addRemovedCertificates("b").addRemovedPasswordFiles("old"));
      send(routing, RoutingUpdate.newBuilder().addPasswordFiles(users));
    }

    start().close();

    var sum = with("a", "3").setComplete(true).setConfig(CONFIG).addPasswordFiles(users);
    assertThat(served).containsExactly(sum.build());
  }

  @Test
  void aStuckDiskDelaysNoUpdateAndTheirWritesAreShared() {
    disk.free = new CompletableFuture<>();
    try (var routing = start()) {
      routing.tableChanged(ROUTED);
      for (var i = 1; i <= 100; i++) {
        send(routing, with("a", "key " + i).setComplete(i == 1));
      }
      assertThat(served).hasSize(100);
      disk.free.complete(null);
    }

    start().close();
    assertThat(disk.writes).isBetween(1, 2);
    assertThat(served).containsExactly(with("a", "key 100").setComplete(true).build());
  }

  @Test
  void theCopyGoesWithTheLastRoute() {
    try (var routing = start()) {
      send(routing, with("a", "1").setComplete(true));
      routing.tableChanged(ROUTED);
    }
    assertThat(disk.content).isNotNull();

    try (var routing = start()) {
      routing.tableChanged(List.of());
    }
    assertThat(disk.content).isNull();
  }

  @Test
  void withADamagedCopyTheProxyKeepsWhatItHasUntilTheNextSession() {
    disk.content = new byte[] {(byte) 0xff};

    try (var routing = start()) {
      routing.tableChanged(ROUTED);
      assertThat(served).isEmpty();
      send(routing, with("a", "1").setComplete(true));
    }

    start().close();
    assertThat(served).containsExactly(with("a", "1").setComplete(true).build());
  }
}
