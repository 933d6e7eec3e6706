package dev.skein.cli.command.stackimport;

import static dev.skein.cli.compose.convert.ConvertedStack.STACK_LABEL;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.client.UnreachableException;
import dev.skein.cli.command.stackimport.ImportPlan.Copy;
import dev.skein.cli.command.stackimport.ImportPlan.Creation;
import dev.skein.cli.command.stackimport.ImportPlan.Order;
import dev.skein.cli.compose.read.ProjectPrinter;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.FailureException;
import dev.skein.common.text.UserText;
import dev.skein.model.volume.Mounts;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Reads Docker, and makes the plan of an import. It changes nothing.
final class SourceSurvey implements DataLayout.Machines {
  private static final int NAMED_MAX = 3;

  /// What a container writes here is not worth a warning.
  private static final String SCRATCH =
      "/((usr/)?sbin/docker-init|tmp|run|dev|var/(tmp|run|log|cache|lock)|root/\\.\\w+)(/.*)?|.*/(__pycache__|\\.cache)(/.*)?|.*\\.pid";

  /// What the user should read before agreeing.
  final Set<String> notes = new LinkedHashSet<>();

  /// What prevents the import.
  final Set<String> refusals = new LinkedHashSet<>();

  /// The ports that the source publishes on the node's own machine, such as `80/tcp`.
  private final Set<String> published = new TreeSet<>();

  /// The services that bind Docker's socket.
  final Set<String> socketUsers = new TreeSet<>();

  private final ImportHosts hosts;
  private final ImportHost source;
  private final ImportHost node;

  SourceSurvey(ImportHosts hosts, ImportHost source, ImportHost node) {
    this.hosts = hosts;
    this.source = source;
    this.node = node;
  }

  /// @param cluster the name of the cluster to create, or ""
  ImportPlan plan(List<String> names, String cluster) throws IOException {
    try (var docker = source.docker()) {
      var info = info(docker);
      var stacks = new ArrayList<SourceStack>();
      var copies = new ArrayList<Copy>();
      for (var name : names) {
        var stack = read(docker, info, name, names);
        stacks.add(stack);
        if (!stack.runs) {
          refusals.add(
              name
                  + ": none of its containers runs: start it, so that the import sees what it"
                  + " needs");
        }
        stack.mounts.stream()
            .filter(mount -> Mounts.DOCKER_SOCKETS.contains(mount.path()))
            .forEach(mount -> socketUsers.add(name + "_" + mount.service()));
        copies.addAll(DataLayout.of(stack, this));
        stack.notes.forEach(note -> notes.add(name + ": " + note));
        stack.refusals.forEach(refusal -> refusals.add(name + ": " + refusal));
      }
      var leaves =
          !cluster.isEmpty() && !Json.text(info, "Swarm.LocalNodeState").equals("inactive");
      if (leaves) {
        checkLeaving(docker, info, names, all(stacks, it -> it.containers));
      }
      var plan =
          new ImportPlan(
              stacks.stream().map(SourceSurvey::written).toList(),
              onceEach(all(stacks, it -> it.images), ImportPlan.Image::name),
              onceEach(
                  copies,
                  copy ->
                      copy.place() + copy.destination() + (copy.goesToNode() ? "" : copy.stack())),
              creations(all(stacks, it -> it.creations)),
              all(stacks, it -> it.stops),
              all(stacks, it -> it.starts),
              leaves,
              node.name(),
              cluster,
              List.of());
      checkContainers(plan, all(stacks, it -> it.containers), all(stacks, it -> it.givenFiles));
      return plan.withPorts(List.copyOf(published));
    }
  }

  private JsonObject info(EngineClient docker) throws IOException {
    JsonObject info;
    try {
      info = docker.object("/info");
    } catch (UnreachableException e) {
      throw new FailureException(
          "Docker does not answer on %s. It must run, and the user must be root, be in the group docker, or have sudo without a password."
              .formatted(source.name()));
    }
    if (Json.texts(info, "SecurityOptions").stream()
        .anyMatch(it -> it.matches(".*name=(userns|rootless).*"))) {
      refusals.add(
          "Docker maps its containers' users, so their files would have other owners in the"
              + " cluster");
    }
    if (!source.fact("architecture").equals(node.fact("architecture"))) {
      refusals.add(
          "the images of %s are for %s, but %s is %s"
              .formatted(
                  source.name(),
                  source.fact("architecture"),
                  node.name(),
                  node.fact("architecture")));
    }
    return info;
  }

  private SourceStack read(EngineClient docker, JsonObject info, String name, List<String> names)
      throws IOException {
    var isManager = Json.flag(info, "Swarm.ControlAvailable");
    var stack = isManager ? SwarmServices.read(hosts, source, docker, name) : null;
    stack = stack != null ? stack : ComposeContainers.read(source, docker, name, names);
    if (stack != null) {
      return stack;
    }
    var known = new TreeSet<String>();
    docker.each("/containers/json?all=1", it -> known.add(ComposeContainers.projectOf(it)));
    if (isManager) {
      docker.each("/services", it -> known.add(label(it, "Spec.Labels", STACK_LABEL)));
    }
    known.remove("");
    throw new FailureException(
        "%s has no Compose project or Swarm stack %s.%s%s"
            .formatted(
                source.name(),
                name,
                known.isEmpty() ? "" : " It has: " + String.join(", ", known) + ".",
                isManager || Json.text(info, "Swarm.LocalNodeState").equals("inactive")
                    ? ""
                    : " For a stack, name a manager of its swarm."));
  }

  private static String label(JsonElement object, String path, String name) {
    var value = Json.object(object, path).get(name);
    return value == null ? "" : value.getAsString();
  }

  private static ImportPlan.Stack written(SourceStack stack) {
    var services = List.copyOf(Json.object(stack.file.json(), "services").keySet());
    return new ImportPlan.Stack(
        stack.name, stack.kind, services, ProjectPrinter.yaml(stack.file.json()));
  }

  private static <T> List<T> all(List<SourceStack> stacks, Function<SourceStack, List<T>> part) {
    return stacks.stream().flatMap(stack -> part.apply(stack).stream()).toList();
  }

  private static <T> List<T> onceEach(List<T> all, Function<T, String> key) {
    var first = new LinkedHashMap<String, T>();
    all.forEach(each -> first.putIfAbsent(key.apply(each), each));
    return List.copyOf(first.values());
  }

  /// Of the services that have a secret, one with a running task counts.
  private static List<Creation> creations(List<Creation> all) {
    var sorted =
        new ArrayList<>(all.stream().filter(it -> !it.origin().equals(Order.NONE)).toList());
    sorted.addAll(all);
    return onceEach(sorted, it -> it.kind() + " " + it.name());
  }

  /// Leaving ends all that the swarm runs.
  private void checkLeaving(
      EngineClient docker, JsonObject info, List<String> names, List<String> own)
      throws IOException {
    if (!Json.flag(info, "Swarm.ControlAvailable") || Json.number(info, "Swarm.Nodes", 0) > 1) {
      refusals.add(
          source.name()
              + " is not the only node of its swarm: drain one node and let it leave, run \"skein"
              + " cluster create\" for that one, and import without --create-cluster");
      return;
    }
    if (Json.flag(info, "Swarm.Cluster.Spec.EncryptionConfig.AutoLockManagers")) {
      refusals.add(
          "the way back would need the swarm's unlock key: run \"docker swarm update"
              + " --autolock=false\" first");
    }
    var others = new TreeSet<String>();
    for (var service : docker.list("/services")) {
      var stack = label(service, "Spec.Labels", STACK_LABEL);
      if (!names.contains(stack)) {
        others.add(
            stack.isEmpty()
                ? "the service " + Json.text(service, "Spec.Name")
                : "the stack " + stack);
      }
    }
    var overlays = new TreeSet<String>();
    docker.each(
        RequestTarget.of("/networks").filter("driver", "overlay"),
        it -> overlays.add(Json.text(it, "Name")));
    for (var container : docker.list("/containers/json")) {
      if (!own.contains(Json.text(container, "Id"))
          && label(container, "Labels", "com.docker.swarm.task.id").isEmpty()
          && Json.object(container, "NetworkSettings.Networks").keySet().stream()
              .anyMatch(overlays::contains)) {
        others.add("the network of the container " + nameOf(container));
      }
    }
    if (!others.isEmpty()) {
      refusals.add(
          "leaving the swarm would also end %s: name all stacks in this command, and remove what you don't need"
              .formatted(String.join(", ", others)));
    }
  }

  private static String nameOf(JsonElement listed) {
    return String.join(",", Json.texts(listed, "Names")).replace("/", "");
  }

  /// Names the other containers that have the data, and the files that no mount covers.
  private void checkContainers(ImportPlan plan, List<String> own, List<String> givenFiles)
      throws IOException {
    var keys = new TreeSet<String>();
    plan.stops().forEach(order -> keys.add(order.host()));
    for (var key : keys) {
      try (var docker = hosts.get(key).docker()) {
        for (var container : docker.list("/containers/json")) {
          if (own.contains(Json.text(container, "Id"))) {
            noteOwnFiles(docker, container, givenFiles);
            for (var port : isNode(key) ? Json.array(container, "Ports") : new JsonArray()) {
              published.add(Json.number(port, "PublicPort", 0) + "/" + Json.text(port, "Type"));
            }
          } else if (!plan.names().contains(label(container, "Labels", STACK_LABEL))) {
            plan.copies().stream()
                .filter(copy -> copy.host().equals(key))
                .forEach(copy -> checkStranger(container, copy));
          }
        }
      }
    }
  }

  private void checkStranger(JsonElement container, Copy copy) {
    for (var mount : Json.array(container, "Mounts")) {
      var path = Json.text(mount, "Source");
      var has = !path.isEmpty() && Path.of(path).startsWith(copy.path());
      has |=
          copy.place() == ImportPlan.Place.VOLUME
              && Json.text(mount, "Name").equals(copy.destination());
      if (has && copy.goesToNode() && Json.flag(mount, "RW")) {
        refusals.add(
            "the container %s writes to %s too, and would go on with the old files: stop it, or name its project too"
                .formatted(nameOf(container), copy.origin()));
      } else if (has && copy.goesToNode()) {
        notes.add(
            "the container %s goes on reading the old files of %s"
                .formatted(nameOf(container), copy.origin()));
      }
    }
  }

  private void noteOwnFiles(EngineClient docker, JsonElement container, List<String> givenFiles)
      throws IOException {
    var paths = new TreeSet<String>();
    docker.each(
        "/containers/" + Json.text(container, "Id") + "/changes",
        it -> paths.add(Json.text(it, "Path")));
    var mounts =
        Json.array(container, "Mounts").asList().stream()
            .map(it -> Json.text(it, "Destination"))
            .toList();
    var files =
        paths.stream()
            .filter(path -> paths.subSet(path + "/", path + "0").isEmpty())
            .filter(path ->
                !path.matches(SCRATCH) && !mounts.contains(path) && !givenFiles.contains(path))
            .toList();
    if (!files.isEmpty()) {
      notes.add(
          "the container %s has changed %s outside its mounts, which is not copied%s"
              .formatted(
                  nameOf(container),
                  UserText.some(files, NAMED_MAX),
                  label(container, "Labels", STACK_LABEL).isEmpty()
                      ? ""
                      : ", and which Swarm deletes when the task stops"));
    }
  }

  @Override
  public @Nullable JsonObject volume(String host, String name) throws IOException {
    try (var docker = hosts.get(host).docker()) {
      return docker.find(RequestTarget.of("/volumes", name).toString()).orElse(null);
    }
  }

  @Override
  public Map<String, String> describe(String host, String path) throws IOException {
    return hosts.get(host).describe(path);
  }

  @Override
  public boolean isNode(String host) throws IOException {
    return hosts.get(host).isSameAs(node);
  }
}
