package dev.skein.manager.stack.state;

import dev.skein.proto.v1.ShareKind;
import dev.skein.proto.v1.User;
import dev.skein.proto.v1.UserRole;
import dev.skein.proto.v1.UserSpec;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.Owners;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/// Finds the users who may deploy a stack. Pure.
public final class StackDeployers {
  private StackDeployers() {}

  /// Returns all users with the deployer role.
  public static List<UserSpec> all(ClusterState state) {
    return state.objects(Kinds.USER).values().stream()
        .map(User::getSpec)
        .filter(user -> user.getRole() == UserRole.USER_ROLE_DEPLOYER)
        .toList();
  }

  public static boolean deploys(UserSpec user, String stack) {
    return user.getRole() == UserRole.USER_ROLE_DEPLOYER
        && user.getStacksList().stream().anyMatch(own -> Owners.covers(own, stack));
  }

  /// Returns the names of the stack's deployers, sorted.
  public static List<String> of(ClusterState state, String stack) {
    return all(state).stream()
        .filter(user -> deploys(user, stack))
        .map(UserSpec::getName)
        .sorted()
        .toList();
  }

  /// Whether one of the stack's deployers has this grant.
  public static boolean hasGrant(ClusterState state, String stack, ShareKind kind, String name) {
    return all(state).stream()
        .filter(user -> deploys(user, stack))
        .flatMap(user -> user.getSharesList().stream())
        .anyMatch(share -> share.getKind() == kind && share.getName().equals(name));
  }

  /// Returns the deployers' names for each of these stacks that has any, in one pass over the
  /// users.
  public static SortedMap<String, Set<String>> ofAll(ClusterState state, Set<String> stacks) {
    var deployers = new TreeMap<String, Set<String>>();
    for (var user : state.objects(Kinds.USER).values()) {
      var spec = user.getSpec();
      if (spec.getRole() == UserRole.USER_ROLE_DEPLOYER) {
        spec.getStacksList().stream()
            .flatMap(own ->
                own.endsWith("*")
                    ? stacks.stream().filter(stack -> Owners.covers(own, stack))
                    : Stream.of(own).filter(stacks::contains))
            .forEach(stack ->
                deployers.computeIfAbsent(stack, _ -> new HashSet<>()).add(spec.getName()));
      }
    }
    return deployers;
  }
}
