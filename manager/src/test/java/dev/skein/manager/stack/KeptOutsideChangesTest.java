package dev.skein.manager.stack;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.UpdateObjectRequest;
import dev.skein.state.Kinds;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/// Deployments keep a secret's rotation and a route's maintenance mode that the file lacks.
class KeptOutsideChangesTest extends ReviewedStack {
  private static ByteString passwords(String user) {
    return ByteString.copyFromUtf8(user + ":$apr1$salt$" + "a".repeat(22));
  }

  private Config secret() {
    return Objects.requireNonNull(world.state().byName(Kinds.SECRET, "users"));
  }

  private AdmissionResult rotate(String user, boolean fromFile) throws Rejection {
    var request = UpdateObjectRequest.newBuilder().setRef("users").setFromFile(fromFile);
    request
        .getObjectBuilder()
        .getSecretBuilder()
        .setSpec(secret().getSpec().toBuilder().setData(passwords(user)));
    return carryOut(new Mutation.UpdateObject(request.build(), ids.next(), world.now()));
  }

  private ByteString afterDeploying(String user) throws Rejection {
    file.getContentBuilder().getSecretsBuilder(0).setData(passwords(user));
    container("web").addEnv("RUN_" + ids.next() + "=1");
    assertThat(deployed().getLossesList()).isEmpty();
    return secret().getSpec().getData();
  }

  @Test
  void aRotatedValueStaysUntilTheFileHasANewOne() throws Rejection {
    routes("web", "a.test:80,basic-auth=users");
    deployed();
    rotate("bob", false);

    assertThat(dryRun().answer().getWarningsList())
        .contains("secret users keeps its rotated value (set outside the file)");
    assertThat(afterDeploying("ada")).isEqualTo(passwords("bob"));
    assertThat(afterDeploying("bob")).isEqualTo(passwords("bob"));
    rotate("eve", false);
    assertThat(afterDeploying("bob")).isEqualTo(passwords("eve"));
    assertThat(afterDeploying("ada")).isEqualTo(passwords("eve"));
    assertThat(afterDeploying("kim")).isEqualTo(passwords("kim"));
  }

  @Test
  void theFilesValueIsRememberedThroughManyRotationsAndAUserCanRestoreIt() throws Rejection {
    routes("web", "a.test:80,basic-auth=users");
    deployed();
    for (var i = 0; i < 70; i++) {
      rotate("user" + i, false);
    }

    assertThat(secret().getReplacedDigestsCount()).isEqualTo(64);
    assertThat(afterDeploying("ada")).isEqualTo(passwords("user69"));
    rotate("ada", false);
    assertThat(afterDeploying("ada")).isEqualTo(passwords("ada"));
  }

  @Test
  void dockersDeploymentsChangeTheirOwnValuesButKeepARotatedOne() throws Rejection {
    routes("web", "a.test:80,basic-auth=users");
    deployed();
    rotate("bob", true);
    rotate("ada", true);
    assertThat(secret().getSpec().getData()).isEqualTo(passwords("ada"));

    rotate("eve", false);
    assertThat(rotate("ada", true).warnings()).anyMatch(it -> it.contains("keeps its rotated"));
    assertThat(secret().getSpec().getData()).isEqualTo(passwords("eve"));
  }

  private boolean isInMaintenance(String service) {
    return service(service).getSpec().getRoutes(0).hasMaintenance();
  }

  @Test
  void maintenanceModeOutlastsDeploymentsAndRollbacksUntilItIsSwitchedOff() throws Rejection {
    routes("web", "a.test:80");
    deployed();
    carryOut(updating("web", spec -> routes(spec, "a.test:80,maintenance,maintenance-allow=::1")));

    container("web").addEnv("VERSION=2");
    assertThat(deployed().getWarningsList())
        .contains("service web keeps the maintenance mode of a.test (set outside the file)");
    assertThat(service("web").getSpec().getRoutes(0).getMaintenance().getAllowCount()).isOne();
    rollBack(0);
    finish();
    assertThat(isInMaintenance("web")).isTrue();

    routes("web");
    routes("next", "a.test:80");
    assertThat(deployed().getLossesList()).isEmpty();
    assertThat(isInMaintenance("next")).isTrue();

    carryOut(updating("next", spec -> routes(spec, "a.test:80")));
    container("next").addEnv("VERSION=3");
    deployed();
    assertThat(isInMaintenance("next")).isFalse();
    rollBack(0);
    finish();
    assertThat(isInMaintenance("next")).isFalse();
  }

  @Test
  void aRollbackEndsTheMaintenanceModeThatTheUndoneFileHad() throws Rejection {
    routes("web", "a.test:80");
    deployed();
    routes("web", "a.test:80,maintenance");
    deployed();

    rollBack(0);
    finish();
    assertThat(isInMaintenance("web")).isFalse();
  }
}
