package dev.skein.manager.stack;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Ownership;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Share;
import dev.skein.proto.v1.User;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import dev.skein.state.Tenant;
import io.grpc.Status;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.function.Executable;

/// A [StackWorld] in which admins and deployers use volumes and images of several stacks.
abstract class OwnersWorld extends StackWorld {
  static final Principal ADMIN = ReviewedStack.ADMIN;
  static final Principal SHOP = deployer("shop");

  static Principal deployer(String stack) {
    var deployer = Principal.newBuilder().setUser("alice").setRole(UserRole.USER_ROLE_DEPLOYER);
    return deployer.addStacks(stack).build();
  }

  /// Stores a deployer, which makes its stack known.
  void assign(String stack, Share... shares) {
    var user = User.newBuilder().setId(ids.next());
    user.getSpecBuilder()
        .setName(user.getId())
        .setRole(UserRole.USER_ROLE_DEPLOYER)
        .addStacks(stack)
        .addAllShares(List.of(shares));
    world.change(ChangeSets.create(Kinds.USER, user.build()));
  }

  static void denied(Executable request) {
    var refusal = assertThrows(Rejection.class, request);
    assertThat(refusal.code()).as(refusal.getMessage()).isEqualTo(Status.Code.PERMISSION_DENIED);
  }

  AdmissionResult ask(Principal caller, Mutation mutation) throws Rejection {
    var admitted = TrialState.ADMISSION.admit(world.state(), caller, mutation);
    admitted.changes().forEach(world::change);
    return admitted;
  }

  ServiceSpec.Builder using(String stack, String image, String... volumes) {
    var spec = ServiceSpec.newBuilder().setName(stack + "_" + ids.next());
    var container = spec.getTaskTemplateBuilder().getContainerSpecBuilder().setImage(image);
    for (var volume : volumes) {
      var mount = container.addMountsBuilder().setType(MountType.MOUNT_TYPE_VOLUME);
      mount.setSource(volume).setTarget("/data" + container.getMountsCount());
    }
    return spec.putLabels(Stacks.LABEL, stack);
  }

  /// Creates a service, and returns the warnings.
  List<String> run(Principal caller, String stack, String image, String... volumes)
      throws Rejection {
    var request = CreateServiceRequest.newBuilder().setSpec(using(stack, image, volumes)).build();
    return ask(caller, new Mutation.CreateService(request, ids.next(), world.now())).warnings();
  }

  void removeStack(String stack) throws Rejection {
    world.work();
    commit(admission().remove(world.state(), stack, false));
    world.passWorking(Duration.ofMinutes(1));
    assertThat(new Tenant(ADMIN, world.state()).knownStacks()).doesNotContain(stack);
  }

  List<String> records() {
    return world.state().objects(Kinds.OWNERSHIP).values().stream().map(Ownership::getId).toList();
  }
}
