package dev.skein.manager.stack.state;

import dev.skein.proto.v1.GitCommit;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;

/// Keeps a service's Git commit true while its spec changes. Only a stack deployment brings a new
/// commit. An unknown commit is left unset, because managers of release 0.9.0 can't store one.
public final class ServiceCommits {
  private ServiceCommits() {}

  /// Whether both specs run the same image and command, whatever their other settings are.
  public static boolean runSameCode(ServiceSpec a, ServiceSpec b) {
    var first = a.getTaskTemplate().getContainerSpec();
    var second = b.getTaskTemplate().getContainerSpec();
    return first.getImage().equals(second.getImage())
        && first.getCommandList().equals(second.getCommandList())
        && first.getArgsList().equals(second.getArgsList());
  }

  /// Sets the commit, or clears it if it has no id.
  public static Service.Builder set(Service.Builder service, GitCommit commit) {
    return commit.getId().isEmpty() ? service.clearCommit() : service.setCommit(commit);
  }

  /// Saves the commit of a service whose spec becomes the previous spec.
  public static void savePrevious(Service before, Service.Builder after) {
    if (before.hasCommit()) {
      after.setPreviousCommit(before.getCommit());
    } else {
      after.clearPreviousCommit();
    }
  }

  /// Restores the commit of a service that returns to its previous spec.
  public static void restorePrevious(Service.Builder service) {
    set(service, service.getPreviousCommit()).clearPreviousCommit();
  }
}
