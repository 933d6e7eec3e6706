package dev.skein.manager.rpc.auth;

import dev.skein.proto.v1.NodeRole;
import io.grpc.Context;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// The node that makes the current call, identified by its certificate, or [#ANONYMOUS].
///
/// @param nodeId empty for an anonymous caller
/// @param role `NODE_ROLE_UNSPECIFIED` for an anonymous caller
/// @param outOfDate expiry time of a certificate that is not valid now and only allows renewal;
///   null otherwise
public record Caller(String nodeId, NodeRole role, @Nullable Instant outOfDate) {

  public static final Caller ANONYMOUS = new Caller("", NodeRole.NODE_ROLE_UNSPECIFIED, null);

  /// Set by [CallerInterceptor] for the duration of a call.
  public static final Context.Key<Caller> KEY = Context.keyWithDefault("skein-caller", ANONYMOUS);

  /// The IP address that the current call comes from; empty if it is loopback or link-local.
  public static final Context.Key<String> SOURCE = Context.keyWithDefault("skein-source", "");

  public static Caller current() {
    return KEY.get();
  }

  /// A caller with a valid certificate, or with none.
  public Caller(String nodeId, NodeRole role) {
    this(nodeId, role, null);
  }

  public boolean isManager() {
    return role == NodeRole.NODE_ROLE_MANAGER;
  }

  public boolean isMember() {
    return role != NodeRole.NODE_ROLE_UNSPECIFIED;
  }
}
