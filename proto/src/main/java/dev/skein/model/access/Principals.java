package dev.skein.model.access;

import dev.skein.common.text.LetterCase;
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

  /// The user of [#NOBODY].
  public static final String ANONYMOUS = "anonymous";

  /// Has no rights.
  public static final Principal NOBODY = Principal.newBuilder().setUser(ANONYMOUS).build();

  /// For what the leader does of its own accord.
  public static final Principal LEADER =
      Principal.newBuilder().setUser("leader").setRole(UserRole.USER_ROLE_ADMIN).build();

  /// The principal of the request or call that this thread serves; outside them, [#NOBODY].
  public static final Context.Key<Principal> CURRENT =
      Context.keyWithDefault("skein-principal", NOBODY);

  private Principals() {}

  /// Whether the principal has this role or a higher one. An unknown role has no rights.
  public static boolean has(Principal principal, UserRole role) {
    return principal.getRole() != UserRole.UNRECOGNIZED
        && principal.getRoleValue() >= role.getNumber();
  }

  /// The message for a principal that lacks the role.
  public static String denial(Principal principal, UserRole role) {
    return "permission denied: this needs the role %s, which %s does not have"
        .formatted(word(role), principal.getUser());
  }

  /// A role or a kind of share as users write it.
  public static String word(Enum<?> value) {
    return LetterCase.lower(value.name().substring(value.name().lastIndexOf('_') + 1));
  }

  /// The principal in the audit log: `uid=0`, `user=alice token=ID`, or `user=ops token=ID
  /// person=alice@example.com`.
  public static String audited(Principal principal) {
    var user = principal.getUser();
    var login =
        principal.getTokenId().isEmpty()
            ? user
            : (user.contains("=") ? user : "user=" + user) + " token=" + principal.getTokenId();
    return principal.getPerson().isEmpty() ? login : login + " person=" + principal.getPerson();
  }

  /// The principal for people to read: `ops`, or `ops (alice@example.com)`.
  public static String named(Principal principal) {
    var person = principal.getPerson();
    return person.isEmpty() ? principal.getUser() : principal.getUser() + " (" + person + ")";
  }

  /// Adds the [#HEADER] to each call. For a token it has only the id, which the leader looks up.
  ///
  /// @param current asked on the caller's thread
  public static ClientInterceptor vouching(Supplier<Principal> current) {
    return new ClientInterceptor() {
      @Override
      public <Q, A> ClientCall<Q, A> interceptCall(
          MethodDescriptor<Q, A> method, CallOptions options, Channel next) {
        var headers = new Metadata();
        var principal = current.get();
        var tokenId = principal.getTokenId();
        headers.put(
            HEADER,
            tokenId.isEmpty() ? principal : Principal.newBuilder().setTokenId(tokenId).build());
        return MetadataUtils.newAttachHeadersInterceptor(headers)
            .interceptCall(method, options, next);
      }
    };
  }
}
