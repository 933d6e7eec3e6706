package dev.skein.model.container;

import dev.skein.proto.v1.ContainerInfo;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/// Finds the containers that a reference in Docker's API means. Pure.
///
/// Programs look up their own container by its host name, which is normally its short id. A replica
/// that keeps its host name has the short id of its slot's first task instead.
public final class ContainerRefs {
  private static final Pattern SHORT_ID = Pattern.compile("[0-9a-z]{12}");
  private static final String TASK = "com.docker.swarm.task.id";
  private static final String SERVICE = "com.docker.swarm.service.id";

  private ContainerRefs() {}

  public static boolean isShortId(String ref) {
    return SHORT_ID.matcher(ref).matches();
  }

  /// Whether this is a task's container with that short id as its host name.
  public static boolean hasHostname(ContainerInfo container, String ref) {
    return isShortId(ref)
        && container.getConfig().getHostname().equals(ref)
        && container.getConfig().getLabelsOrDefault(TASK, "").equals(container.getId());
  }

  /// Matches by name, else by the beginning of an id. More than one result means that the reference
  /// is ambiguous.
  public static List<ContainerInfo> byNameOrId(List<ContainerInfo> all, String ref) {
    var named =
        all.stream().filter(c -> c.getName().equals(ref) || c.getName().equals("/" + ref)).toList();
    return !named.isEmpty() || ref.isEmpty()
        ? named
        : all.stream().filter(c -> c.getId().startsWith(ref)).toList();
  }

  /// Like [#byNameOrId], and else by host name. Any service may choose a host name, so one that two
  /// services have is ambiguous, even while only one of them runs.
  ///
  /// @param all the newest first
  public static List<ContainerInfo> matching(List<ContainerInfo> all, String ref) {
    var found = byNameOrId(all, ref);
    if (!found.isEmpty()) {
      return found;
    }
    var hosts = all.stream().filter(c -> hasHostname(c, ref)).toList();
    if (hosts.stream().map(ContainerRefs::service).distinct().count() > 1) {
      return hosts;
    }
    var running = hosts.stream().filter(c -> c.getState().getRunning()).toList();
    return running.isEmpty() ? hosts.stream().limit(1).toList() : running;
  }

  /// Returns the running container that has inherited the host name of an exited one, if the
  /// reference is that host name. A slot's first container stays on the node after it has exited.
  public static Optional<ContainerInfo> successor(
      List<ContainerInfo> all, ContainerInfo exited, String ref) {
    var successors =
        all.stream()
            .filter(c -> hasHostname(c, ref) && c.getState().getRunning())
            .filter(c -> hasHostname(exited, ref) && service(c).equals(service(exited)))
            .toList();
    return successors.size() == 1 ? Optional.of(successors.getFirst()) : Optional.empty();
  }

  private static String service(ContainerInfo container) {
    return container.getConfig().getLabelsOrDefault(SERVICE, "");
  }
}
