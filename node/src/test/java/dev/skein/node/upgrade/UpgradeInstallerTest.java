package dev.skein.node.upgrade;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Empty;
import dev.skein.proto.v1.NodeUpgradesGrpc;
import dev.skein.proto.v1.PackageChunk;
import dev.skein.proto.v1.UpgradeOrder;
import dev.skein.proto.v1.UpgradeReport;
import dev.skein.proto.v1.UpgradeStepState;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import io.grpc.stub.StreamObserver;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// What a node refuses. The leader here serves an empty package under any digest.
class UpgradeInstallerTest {
  @TempDir Path home;

  @Test
  void theOwnerCanSwitchUpgradesOff() throws Exception {
    assertThat(problem(false, UpgradeStepState.UPGRADE_STEP_STATE_WAITING))
        .contains("--no-remote-upgrade");
    assertThat(home).isEmptyDirectory();
  }

  @Test
  void aCheckoutIsNotReplaced() throws Exception {
    assertThat(problem(true, UpgradeStepState.UPGRADE_STEP_STATE_WAITING))
        .contains("runs from a checkout");
  }

  @Test
  void aPackageWithAnotherDigestIsDeleted() throws Exception {
    Files.writeString(home.resolve("contents"), "contents\nupgrade\n");
    assertThat(problem(true, UpgradeStepState.UPGRADE_STEP_STATE_WAITING))
        .contains("does not match its digest");
    assertThat(home.resolve("upgrade/package")).doesNotExist();
  }

  @Test
  void nothingIsInstalledThatWasNotPrepared() throws Exception {
    assertThat(problem(true, UpgradeStepState.UPGRADE_STEP_STATE_INSTALLING))
        .contains("has not prepared");
  }

  private String problem(boolean allowed, UpgradeStepState step) throws Exception {
    var leader = new Leader();
    var server = InProcessServerBuilder.forName(home.toString()).addService(leader).build().start();
    var channel = InProcessChannelBuilder.forName(home.toString()).build();
    System.setProperty("skein.home", home.toString());
    try {
      var order = UpgradeOrder.newBuilder().setId("u").setDigest("0".repeat(64)).setStep(step);
      new UpgradeInstaller(home.resolve("upgrade"), "1", allowed).follow(order.build(), channel);
      return leader.reported.get(1, TimeUnit.MINUTES).getProblem();
    } finally {
      System.clearProperty("skein.home");
      channel.shutdownNow();
      server.shutdownNow();
    }
  }

  private static final class Leader extends NodeUpgradesGrpc.NodeUpgradesImplBase {
    private final CompletableFuture<UpgradeReport> reported = new CompletableFuture<>();

    @Override
    public void download(PackageChunk wanted, StreamObserver<PackageChunk> observer) {
      observer.onNext(wanted);
      observer.onCompleted();
    }

    @Override
    public void report(UpgradeReport report, StreamObserver<Empty> observer) {
      reported.complete(report);
    }
  }
}
