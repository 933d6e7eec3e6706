package dev.skein.manager.stack;

import static dev.skein.manager.dashboard.ViewFixture.ref;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;

import dev.skein.manager.dashboard.ViewFixture;
import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.DependencyCondition;
import dev.skein.proto.v1.ResourceRow;
import dev.skein.proto.v1.RevisionSummary;
import dev.skein.proto.v1.RevisionView;
import dev.skein.proto.v1.Rollout;
import dev.skein.proto.v1.StackAction;
import dev.skein.proto.v1.StackChange;
import dev.skein.proto.v1.UserRole;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/// What the views show of a stack's deployments.
final class RevisionViewTest extends StackWorld {
  @AutoClose private final ViewFixture user = new ViewFixture(world);

  private RevisionView revision(long number) {
    return user.ask(user.views::getRevision, ref("shop").setRevision(number));
  }

  @Test
  void aRevisionShowsWhatItChanged() throws Rejection {
    container("web").addEnv("COLOUR=turquoise");
    spec("old");
    secret("first-password");
    useSecret("web");
    deployed();
    container("web").setEnv(0, "COLOUR=vermilion");
    drop("old");
    spec("new");
    secret("second-password");
    file.setPrune(true);
    deployed();

    assertThat(revision(1).getChangesList())
        .extracting(StackChange::getAction)
        .containsOnly(StackAction.STACK_ACTION_CREATE);
    assertThat(revision(2).getChangesList())
        .extracting(change -> change.getAction().name().substring(13) + " " + change.getName())
        .containsExactlyInAnyOrder("UPDATE web", "CREATE new", "REMOVE old", "UPDATE key");
    assertThat(revision(2).toString())
        .contains("turquoise", "vermilion")
        .doesNotContain("password");
    assertThat(user.ask(user.views::getStack, ref("shop")).getRevisionsList())
        .extracting(RevisionSummary::getRevision)
        .containsExactly(2L, 1L);
    assertThat(user.ask(user.views::listResources, ref("secrets")).getRowsList())
        .extracting(ResourceRow::getName, ResourceRow::getUserCount)
        .containsExactly(tuple("key", 1));
    assertThatThrownBy(() -> revision(3)).hasMessageContaining("has no revision 3");

    user.become(UserRole.USER_ROLE_VIEWER);
    assertThat(revision(2).toString())
        .contains("Env[COLOUR]")
        .doesNotContain("turquoise", "vermilion");
    user.become(UserRole.USER_ROLE_DEPLOYER, "bank");
    assertThatThrownBy(() -> revision(2)).hasMessageContaining("stack shop not found");
  }

  @Test
  void aDeploymentIsOneRolloutWithTheTasksThatAreYetToCome() throws Rejection {
    spec("web").getModeBuilder().getReplicatedBuilder().setReplicas(3);
    depend("web", "db", DependencyCondition.DEPENDENCY_CONDITION_HEALTHY);
    deploy();
    world.settle();

    assertThat(user.overview().getRolloutsList())
        .extracting(Rollout::getName, Rollout::getDone, Rollout::getTotal)
        .containsExactly(tuple("shop", 0L, 4L));

    finish();
    assertThat(user.overview().getRolloutsList()).isEmpty();
    assertThat(user.overview().getEvents(0).getText()).isEqualTo("deployed revision 1");
  }
}
