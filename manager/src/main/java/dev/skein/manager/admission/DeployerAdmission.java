package dev.skein.manager.admission;

import com.google.protobuf.Message;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.access.write.DeployerRights;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.admission.OfflineSpecCheck;
import dev.skein.manager.stack.state.NameAuthors;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Object;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ChangeOutcome;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kind;
import dev.skein.state.Kinds;
import java.time.Instant;
import java.util.List;

/// Admits a deployer's mutation. The resulting changes decide. The request is checked first, so
/// that no other error comes before a refusal or tells of what the deployer may not see.
final class DeployerAdmission {
  private final Principal principal;
  private final ClusterState state;
  private final ReadScope scope;
  private final DeployerRights deployer;

  DeployerAdmission(Principal principal, ClusterState state) {
    this.principal = principal;
    this.state = state;
    this.scope = ReadScope.of(principal, state);
    this.deployer = new DeployerRights(principal, state, state);
  }

  AdmissionResult admit(Admission admission, Mutation mutation) throws Rejection {
    var admitted = admission.admit(state, checked(mutation));
    if (admitted.changes().isEmpty()) {
      return admitted;
    }
    var applied =
        state.apply(state.index() + 1, List.of(ChangeSets.of(Instant.EPOCH, admitted.changes())));
    if (applied.outcomes().getFirst() instanceof ChangeOutcome.Conflict(var message)) {
      throw Rejection.precondition("%s", message);
    }
    var login =
        switch (mutation) {
          case Mutation.CreateService create -> create.request().getRegistryAuth();
          case Mutation.UpdateService update -> update.request().getRegistryAuth();
          default -> RegistryAuth.getDefaultInstance();
        };
    new DeployerRights(principal, state, applied.state()).check(admitted.changes(), login::equals);
    if (mutation instanceof Mutation.UpdateService update && update.request().getRollback()) {
      return admitted;
    }
    var changes = admitted.changes().stream().map(this::withAuthor).toList();
    return new AdmissionResult(admitted.id(), changes, admitted.warnings(), admitted.losses());
  }

  /// Records the DNS names that the change adds to a service as a deployer's.
  private Change withAuthor(Change change) {
    if (!change.getCreate().hasService() && !change.getUpdate().hasService()) {
      return change;
    }
    var recorded = change.toBuilder();
    var object = change.hasCreate() ? recorded.getCreateBuilder() : recorded.getUpdateBuilder();
    object.setService(NameAuthors.recorded(state, object.getService(), _ -> true));
    return recorded.build();
  }

  /// The mutation with the id of the object that the deployer means.
  private Mutation checked(Mutation mutation) throws Rejection {
    return switch (mutation) {
      case Mutation.CreateService(var request, _, _) -> {
        var spec = request.getSpec();
        deployer.checkAsked(OfflineSpecCheck.tidied(spec));
        deployer.checkName(
            Kinds.SERVICE, spec.getLabelsOrDefault(Stacks.LABEL, ""), spec.getName());
        yield mutation;
      }
      case Mutation.UpdateService(var request, var dropped, var now) -> {
        var id = ObjectLookup.service(scope, request.getRef()).getId();
        deployer.checkAsked(OfflineSpecCheck.tidied(request.getSpec()));
        yield new Mutation.UpdateService(request.toBuilder().setRef(id).build(), dropped, now);
      }
      case Mutation.RemoveService(var request) ->
          new Mutation.RemoveService(
              request.toBuilder()
                  .setRef(ObjectLookup.service(scope, request.getRef()).getId())
                  .build());
      case Mutation.CreateObject(var request, _) -> {
        checkNew(kind(request.getObject().getObjectCase().getNumber()), request.getObject());
        yield mutation;
      }
      case Mutation.UpdateObject(var request, var id, var now) -> {
        var own = own(kind(request.getObject().getObjectCase().getNumber()), request.getRef());
        yield new Mutation.UpdateObject(request.toBuilder().setRef(own).build(), id, now);
      }
      case Mutation.RemoveObject(var request) ->
          new Mutation.RemoveObject(
              request.toBuilder()
                  .setRef(own(kind(request.getKindValue()), request.getRef()))
                  .build());
      default -> mutation;
    };
  }

  private Kind<?> kind(int number) throws Rejection {
    return Stacks.KINDS.stream()
        .filter(kind -> kind.number() == number)
        .findFirst()
        .orElseThrow(() -> Rejection.denied(principal, UserRole.USER_ROLE_ADMIN));
  }

  private <M extends Message> void checkNew(Kind<M> kind, Object asked) throws Rejection {
    deployer.checkNew(kind, kind.in(asked));
  }

  private <M extends Message> String own(Kind<M> kind, String ref) throws Rejection {
    var found =
        kind.equals(Kinds.NETWORK)
            ? kind.in(Kinds.NETWORK.wrap(ObjectLookup.network(scope, ref)))
            : ObjectLookup.object(scope, kind, ref);
    if (!scope.mayChangeStack(Stacks.owner(kind, found))) {
      throw Rejection.forbidden(
          "%s %s is not of your stacks: only an admin may change it", kind, ref);
    }
    return kind.id(found);
  }
}
