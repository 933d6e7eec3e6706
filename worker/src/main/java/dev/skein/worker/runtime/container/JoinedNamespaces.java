package dev.skein.worker.runtime.container;

import com.google.gson.JsonObject;
import dev.skein.host.libc.Libc;
import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessStat;
import dev.skein.model.network.Networks;
import dev.skein.model.service.SharedNamespaces;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.worker.runtime.StartResources.Bind;
import dev.skein.worker.runtime.StartResources.Network;
import dev.skein.worker.runtime.TaskDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Puts a container into the namespaces of other containers, and gives it the files that belong to
/// those namespaces.
///
/// @param container names its owners by the ids of their tasks
record JoinedNamespaces(ContainerRuntime runtime, ContainerSpec container) {
  private static final String SHM = "/dev/shm";
  private static final long SHM_BYTES = 64L << 20;

  /// `MS_NOSUID`, `MS_NODEV` and `MS_NOEXEC`.
  private static final int SHM_FLAGS = 0b1110;

  /// `MNT_DETACH` and `UMOUNT_NOFOLLOW`.
  private static final int UNMOUNT_FLAGS = 0b1010;

  /// As in Docker, a container in another's network has that one's host name.
  String hostname(String taskId, @Nullable Network network) throws IOException {
    var owner = container.getNamespaceOwners().getNetwork();
    if (owner.isEmpty()) {
      return EtcFiles.hostname(taskId, container, network);
    }
    // The owner can write to its file /etc/hostname, so the name comes from its spec.
    var spec = runtime.find(owner).spec();
    return spec.env().getOrDefault("HOSTNAME", Networks.shortId(owner));
  }

  /// Changes the OCI specification, and returns the mounts that replace the container's own.
  List<Bind> join(JsonObject spec, TaskDirectory own) throws IOException {
    requireOwners();
    var owners = container.getNamespaceOwners();
    var linux = spec.getAsJsonObject("linux");
    var binds = new ArrayList<Bind>();
    if (!owners.getNetwork().isEmpty()) {
      enter(linux, "network", "net", owners.getNetwork());
      var files = runtime.directory(owners.getNetwork()).work();
      for (var name : List.of("hostname", "hosts", "resolv.conf")) {
        binds.add(new Bind(files.resolve(name), "/etc/" + name, container.getReadOnly()));
      }
      spec.addProperty("hostname", hostname(own.id(), null));
    }
    if (!owners.getPid().isEmpty()) {
      enter(linux, "pid", "pid", owners.getPid());
    }
    if (!owners.getIpc().isEmpty()) {
      enter(linux, "ipc", "ipc", owners.getIpc());
      binds.add(new Bind(shm(runtime.directory(owners.getIpc())), SHM, false));
    } else if (container.getIpcShareable()) {
      binds.add(new Bind(mountShm(own), SHM, false));
    }
    return binds;
  }

  /// Call it again once runc has opened the namespaces: an ended owner's pid may have been reused.
  void requireOwners() throws IOException {
    for (var id : SharedNamespaces.owners(container.getNamespaceOwners())) {
      var main = runtime.directory(id).started().map(TaskDirectory.Started::main);
      var found = main.flatMap(process -> ProcFs.stat(process.pid())).map(ProcessStat::id);
      if (!runtime.find(id).runs() || found.isEmpty() || !found.equals(main)) {
        throw new IOException("task " + id + ", whose namespaces it joins, has ended");
      }
    }
  }

  private void enter(JsonObject linux, String type, String file, String owner) throws IOException {
    var namespaces = linux.getAsJsonArray("namespaces");
    namespaces
        .asList()
        .removeIf(each -> each.getAsJsonObject().get("type").getAsString().equals(type));
    var namespace = new JsonObject();
    namespace.addProperty("type", type);
    namespace.addProperty(
        "path", "/proc/%d/ns/%s".formatted(runtime.find(owner).sharedView().pid(), file));
    namespaces.add(namespace);
  }

  /// A mount of one container can't be bound into another, so the node holds this one.
  private Path mountShm(TaskDirectory own) throws IOException {
    var point = Files.createDirectories(shm(own));
    var bytes = container.getShmSize() > 0 ? container.getShmSize() : SHM_BYTES;
    Libc.call("mount", "shm", point, "tmpfs", SHM_FLAGS, "mode=1777,size=" + bytes);
    return point;
  }

  /// Frees the shared memory of a task that has ended. Does nothing if it has none.
  static void unmountShm(TaskDirectory directory) {
    if (Files.exists(shm(directory))) {
      var _ = Libc.attempt("umount2", shm(directory), UNMOUNT_FLAGS);
    }
  }

  private static Path shm(TaskDirectory directory) {
    return directory.work().resolve("shm");
  }
}
