package dev.skein.model;

import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.UserRole;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.Context;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.protobuf.ProtoUtils;
import io.grpc.stub.MetadataUtils;
import java.util.function.Supplier;

/// The rights of whoever asks through the API, and their way to the leader.
public final class Principals {
  /// Names the principal of a call. The leader believes only managers.
  public static final Metadata.Key<Principal> HEADER =
      ProtoUtils.keyForProto(Principal.getDefaultInstance());

  /// The principal of the call that a manager serves on this thread; outside calls, the leader.
  public static final Context.Key<Principal> CURRENT =
      Context.keyWithDefault(
          "skein-principal",
          Principal.newBuilder().setUser("leader").setRole(UserRole.USER_ROLE_ADMIN).build());

  private Principals() {}

  /// Whether the principal has this role or a higher one. An unknown role has no rights.
  public static boolean has(Principal principal, UserRole role) {
    return principal.getRole() != UserRole.UNRECOGNIZED
        && principal.getRoleValue() >= role.getNumber();
  }

  /// The message for a principal that lacks the role.
  public static String denial(Principal principal, UserRole role) {
    var name = LetterCase.lower(role.name().substring("USER_ROLE_".length()));
    return "permission denied: this needs the role %s, which %s does not have"
        .formatted(name, principal.getUser());
  }

  /// Adds the [#HEADER] to each call.
  ///
  /// @param current asked on the caller's thread
  public static ClientInterceptor vouching(Supplier<Principal> current) {
    return new ClientInterceptor() {
      @Override
      public <Q, A> ClientCall<Q, A> interceptCall(
          MethodDescriptor<Q, A> method, CallOptions options, Channel next) {
        var headers = new Metadata();
        headers.put(HEADER, current.get());
        return MetadataUtils.newAttachHeadersInterceptor(headers)
            .interceptCall(method, options, next);
      }
    };
  }
}
