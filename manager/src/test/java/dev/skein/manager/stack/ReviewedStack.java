package dev.skein.manager.stack;

import com.google.protobuf.ByteString;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.route.RouteText;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.EditServiceRequest;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.proto.v1.UserRole;
import java.util.List;
import java.util.function.Consumer;

/// A [StackWorld] whose file has the password file `users`, and the other ways to change it.
abstract class ReviewedStack extends StackWorld {
  static final Principal ADMIN =
      Principal.newBuilder().setUser("ada").setRole(UserRole.USER_ROLE_ADMIN).build();

  ReviewedStack() {
    // On other addresses, a protected route to a process would be a bypass.
    setNodeAddresses("127.0.0.");
    file.getContentBuilder()
        .addSecretsBuilder()
        .setName("users")
        .setData(ByteString.copyFromUtf8("ada:$apr1$salt$" + "a".repeat(22)));
  }

  final void setNodeAddresses(String prefix) {
    for (var name : List.of("a", "b")) {
      var address = prefix + (name.equals("a") ? 1 : 2);
      world.node(name, node -> node.setStatus(node.getStatus().toBuilder().setAddr(address)));
    }
  }

  /// Makes the service a container that writes to a volume.
  void mount(String service, String volume) {
    spec(service).getTaskTemplateBuilder().setRuntime("container");
    container(service)
        .setImage("app")
        .addMountsBuilder()
        .setType(MountType.MOUNT_TYPE_VOLUME)
        .setSource(volume)
        .setTarget("/data");
  }

  void routes(String service, String... texts) {
    routes(spec(service), texts);
  }

  static void routes(ServiceSpec.Builder spec, String... texts) {
    spec.clearRoutes();
    for (var text : texts) {
      spec.addRoutes(RouteText.parse(text));
    }
  }

  Mutation updating(String service, Consumer<ServiceSpec.Builder> change) {
    var spec = service(service).getSpec().toBuilder();
    change.accept(spec);
    var request = UpdateServiceRequest.newBuilder().setRef(service).setSpec(spec);
    return new Mutation.UpdateService(request.build(), world.now());
  }

  Mutation rollingBack(String service) {
    var request = UpdateServiceRequest.newBuilder().setRef(service).setRollback(true);
    return new Mutation.UpdateService(request.build(), world.now());
  }

  AdmissionResult review(Mutation mutation) throws Rejection {
    return TrialState.ADMISSION.admit(world.state(), mutation);
  }

  AdmissionResult carryOut(Mutation mutation) throws Rejection {
    var admitted = review(mutation);
    admitted.changes().forEach(world::change);
    return admitted;
  }

  EditAdmission page() {
    return new EditAdmission(world.state(), ids, ADMIN, world.now());
  }

  DeployStackResponse edit(EditServiceRequest.Builder request) throws Rejection {
    return commit(page().edit(request.build()));
  }
}
