package dev.skein.api.operation;

import dev.skein.model.access.Principals;
import dev.skein.proto.v1.UserRole;

/// What an operation reveals or changes, and so which role it needs.
public enum AccessLevel {
  /// Shows only that the daemon runs, and how well.
  OPEN(UserRole.USER_ROLE_UNSPECIFIED),

  /// Shows objects as the leader narrows them: to a viewer without any secret or value.
  VIEW(UserRole.USER_ROLE_VIEWER),

  /// Shows what applications print.
  INSPECT(UserRole.USER_ROLE_DEPLOYER),

  /// Changes or enters what a stack consists of: services, networks, configs and secrets.
  DEPLOY(UserRole.USER_ROLE_DEPLOYER),

  /// Changes the swarm, or reaches into a node, its containers or its volumes.
  ADMIN(UserRole.USER_ROLE_ADMIN),

  /// Hands out tokens, keys, secrets or the logs of nodes. The audit log records even a read.
  KEYS(UserRole.USER_ROLE_ADMIN);

  /// The lowest role that has this access.
  final UserRole role;

  AccessLevel(UserRole role) {
    this.role = role;
  }

  /// Whether the caller whom this thread serves has this access.
  public boolean isGranted() {
    return Principals.has(Principals.CURRENT.get(), role);
  }
}
