package dev.skein.manager.auth;

import dev.skein.proto.v1.AuditTrailGrpc;
import dev.skein.proto.v1.CertificateAuthorityGrpc;
import dev.skein.proto.v1.CheckupGrpc;
import dev.skein.proto.v1.ControlGrpc;
import dev.skein.proto.v1.DispatcherGrpc;
import dev.skein.proto.v1.ExecGrpc;
import dev.skein.proto.v1.ExecRelayGrpc;
import dev.skein.proto.v1.MembershipGrpc;
import dev.skein.proto.v1.ReportsGrpc;
import java.util.Map;

/// Which roles may call which service. Unlisted services refuse all callers.
enum AccessPolicy {
  /// Includes joining nodes, which have no certificate yet.
  ANYONE,
  MEMBERS,
  MANAGERS;

  private static final Map<String, AccessPolicy> BY_SERVICE =
      Map.of(
          CertificateAuthorityGrpc.SERVICE_NAME,
          ANYONE,
          CheckupGrpc.SERVICE_NAME,
          MEMBERS,
          ReportsGrpc.SERVICE_NAME,
          MANAGERS,
          DispatcherGrpc.SERVICE_NAME,
          MEMBERS,
          ExecRelayGrpc.SERVICE_NAME,
          MEMBERS,
          ExecGrpc.SERVICE_NAME,
          MANAGERS,
          AuditTrailGrpc.SERVICE_NAME,
          MANAGERS,
          ControlGrpc.SERVICE_NAME,
          MANAGERS,
          MembershipGrpc.SERVICE_NAME,
          MANAGERS);

  static boolean allows(String serviceName, Caller caller) {
    var policy = BY_SERVICE.get(serviceName);
    return policy != null
        && switch (policy) {
          case ANYONE -> true;
          case MEMBERS -> caller.isMember();
          case MANAGERS -> caller.isManager();
        };
  }
}
