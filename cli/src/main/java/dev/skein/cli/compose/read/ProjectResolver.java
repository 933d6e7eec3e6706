package dev.skein.cli.compose.read;

import static dev.skein.cli.compose.read.ValueAccess.child;
import static dev.skein.cli.compose.read.ValueAccess.entries;
import static dev.skein.cli.compose.read.ValueAccess.items;
import static dev.skein.cli.compose.read.ValueAccess.put;
import static dev.skein.cli.compose.read.ValueAccess.text;

import dev.skein.cli.compose.model.ComposeProject;
import dev.skein.cli.compose.model.ComposeValue;
import dev.skein.cli.compose.model.ComposeValue.Empty;
import dev.skein.cli.compose.model.ComposeValue.Mapping;
import dev.skein.cli.compose.model.ComposeValue.Scalar;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Finishes the merged files: chooses the services, reads their `env_file` and `label_file`, and
/// adds what the files imply.
final class ProjectResolver {
  private final LoadContext context;
  private final Mapping root;
  private final Map<String, String> variables;
  private final SequencedMap<String, ComposeValue> services;

  /// @param root is changed
  ProjectResolver(LoadContext context, Mapping root, Map<String, String> variables) {
    this.context = context;
    this.root = root;
    this.variables = variables;
    services = entries(child(root, "services"));
  }

  Mapping finish(String name, List<String> profiles) {
    root.entries().remove("version");
    put(root, "name", name);
    JobSection.moveToServices(context, root, services);
    if (services.isEmpty() && context.errors() == 0 && root.entries().size() == 1) {
      context.error(root.place(), "", "is empty: write \"services:\" and a service below it");
    }
    root.entries().putIfAbsent("services", new Mapping(root.place(), services));
    warnOfUnused();
    var inactive = removeInactive(profiles);
    context.inactive.addAll(inactive);
    var checked = !context.options.skipInterpolation();
    for (var entry : services.entrySet()) {
      var key = ComposeProject.pathOf(entry.getKey(), entry.getValue());
      addImplied(entry.getValue());
      for (var container : PreStartSteps.withSteps(entry.getValue())) {
        addImpliedToContainer(container);
        if (checked) {
          addDependencies(entry.getKey(), entry.getValue(), container);
          readFiles(container, key, "env_file", "environment");
          readFiles(container, key, "label_file", "labels");
        }
      }
    }
    for (var section : List.of("networks", "volumes", "secrets", "configs")) {
      for (var entry : entries(child(root, section)).entrySet()) {
        finishResource(name, section, entry.getKey(), entry.getValue());
      }
    }
    if (!checked) {
      return root;
    }
    new ConsistencyCheck(context, root, inactive).check();
    services.values().forEach(service -> PreStartSteps.inherit(context, service));
    return ServiceSelection.withoutUnused(root);
  }

  /// Docker's client would create these secrets and configs.
  private void warnOfUnused() {
    for (var section : List.of("secrets", "configs")) {
      var used = ServiceSelection.used(root, section);
      for (var entry : entries(child(root, section)).entrySet()) {
        if (!used.contains(entry.getKey())
            && !text(entry.getValue(), "external").equals("true")
            && context.errors() == 0
            && !context.options.skipInterpolation()) {
          var key = section + "." + entry.getKey();
          context.warn(entry.getValue().place(), key, "no service uses it, so it is left out");
        }
      }
    }
  }

  /// @return the names of the services that were removed
  private Set<String> removeInactive(List<String> profiles) {
    var active = new HashSet<>(profiles);
    for (var name : context.options.services()) {
      if (!services.containsKey(name)) {
        var advice =
            context.advice(name, services.keySet(), "see \"skein stack config --services\"");
        context.error(
            root.place(), "", "has no service " + LoadContext.quoted(name) + ": " + advice);
      }
      items(child(services.get(name), "profiles")).forEach(profile -> active.add(text(profile)));
    }
    var inactive = new HashSet<String>();
    for (var entry : services.entrySet()) {
      var own = items(child(entry.getValue(), "profiles"));
      if (!own.isEmpty()
          && !active.contains("*")
          && own.stream().noneMatch(profile -> active.contains(text(profile)))) {
        inactive.add(entry.getKey());
      }
    }
    services.keySet().removeAll(inactive);
    return inactive;
  }

  private void addImplied(ComposeValue service) {
    var place = service.place();
    if (child(service, "network_mode") == null && child(service, "provider") == null) {
      var networks = section(service, "networks");
      if (networks.isEmpty()) {
        networks.put("default", new Empty(place));
      }
    }
    if (child(service, "build") instanceof Mapping build) {
      entries(child(build, "args"))
          .values()
          .removeIf(value -> value instanceof Empty && !context.options.skipInterpolation());
      if (child(build, "dockerfile") == null && child(build, "dockerfile_inline") == null) {
        put(build, "dockerfile", "Dockerfile");
      }
    }
    for (var hook : items(child(service, "pre_start"))) {
      if (child(service, "image") instanceof Scalar image) {
        entries(hook).putIfAbsent("image", image);
      }
      if (PreStartSteps.needsDefaultNetwork(service, hook)) {
        section(hook, "networks").put("default", new Empty(hook.place()));
      }
    }
  }

  /// @param service a service, a job or a step of `pre_start`
  private void addImpliedToContainer(ComposeValue service) {
    if (child(service, "networks", "default") != null) {
      section(root, "networks").putIfAbsent("default", ValueAccess.mapping(service.place()));
    }
    if (text(service, "pull_policy").equals("if_not_present")) {
      put(service, "pull_policy", "missing");
    }
    for (var secret : items(child(service, "secrets"))) {
      if (child(secret, "target") == null) {
        put(secret, "target", "/run/secrets/" + text(secret, "source"));
      }
    }
    var requests = new ArrayList<>(items(child(service, "gpus")));
    requests.addAll(items(child(service, "deploy", "resources", "reservations", "devices")));
    for (var request : requests) {
      if (child(request, "count") == null && child(request, "device_ids") == null) {
        put(request, "count", "-1");
      }
    }
  }

  /// A service depends on those that it links to, or whose namespaces or volumes it shares.
  ///
  /// @param container the service, or one of its steps
  private static void addDependencies(String name, ComposeValue service, ComposeValue container) {
    for (var link : items(child(container, "links"))) {
      depend(service, link, text(link).split(":", 2)[0], "true");
    }
    for (var key : List.of("network_mode", "ipc", "pid", "uts")) {
      if (child(container, key) instanceof Scalar shared && shared.text().startsWith("service:")) {
        depend(service, shared, shared.text().substring("service:".length()), "true");
      }
    }
    for (var from : items(child(container, "volumes_from"))) {
      // A step may name its own service, whose volumes it has anyway.
      var isOwn = !container.equals(service) && text(from).split(":", 2)[0].equals(name);
      if (!text(from).startsWith("container:") && !isOwn) {
        depend(service, from, text(from).split(":", 2)[0], "");
      }
    }
  }

  private static void depend(
      ComposeValue service, ComposeValue cause, String other, String restart) {
    var dependency =
        ValueAccess.mapping(
            cause.place(), "condition", "service_started", "restart", restart, "required", "true");
    section(service, "depends_on").putIfAbsent(other, dependency);
  }

  /// The entries of the mapping under a key, which is added if necessary.
  private static SequencedMap<String, ComposeValue> section(ComposeValue parent, String key) {
    return entries(entries(parent).computeIfAbsent(key, _ -> ValueAccess.mapping(parent.place())));
  }

  /// Puts the entries of the files under `filesKey` before the service's own under `ownKey`.
  private void readFiles(ComposeValue service, String key, String filesKey, String ownKey) {
    var files = items(entries(service).remove(filesKey));
    if (files.isEmpty()) {
      return;
    }
    var own = section(service, ownKey);
    Function<String, @Nullable String> outside =
        name ->
            !variables.containsKey(name) && own.get(name) instanceof Scalar value
                ? value.text()
                : variables.get(name);
    var found = new LinkedHashMap<String, ComposeValue>();
    for (var file : files) {
      var path = Path.of(file instanceof Scalar scalar ? scalar.text() : text(file, "path"));
      if (context.has(path, Files::exists) || !text(file, "required").equals("false")) {
        var variablesFile = context.options.pastedVariables();
        if (variablesFile != null && filesKey.equals("env_file") && !path.equals(variablesFile)) {
          // Portainer's name for a stack's variables. Any other file holds only some of them.
          if (!path.endsWith("stack.env")) {
            var advice = "list the service's variables under environment, write .env for all";
            var message = ComposeProject.notPasted("env_file of its own", advice);
            context.error(file.place(), key + "." + filesKey, message);
            continue;
          }
          path = variablesFile;
        }
        var raw = text(file, "format").equals("raw");
        EnvFile.read(context, path, file, key + "." + filesKey, raw, outside, found);
      }
    }
    found.putAll(own);
    own.clear();
    own.putAll(found);
  }

  private void finishResource(String project, String section, String name, ComposeValue resource) {
    var isExternal = text(resource, "external").equals("true");
    if (text(resource, "name").isEmpty()) {
      context.spend(resource.place(), project.length());
      put(resource, "name", isExternal ? name : project + "_" + name);
    }
    if (section.equals("secrets") && !text(resource, "environment").isEmpty()) {
      context
          .secretVariables
          .computeIfAbsent(text(resource, "name"), _ -> new HashSet<>())
          .add(text(resource, "environment"));
    }
    if (!isExternal) {
      return;
    }
    var ignored = new ArrayList<>(entries(resource).keySet());
    ignored.removeIf(key -> key.equals("name") || key.equals("external") || key.startsWith("x-"));
    if (!ignored.isEmpty()) {
      var keys = String.join(", ", ignored);
      var message = "is external, which ignores " + keys;
      if (text(resource, "internal").equals("true")
          || !entries(child(resource, "driver_opts")).isEmpty()) {
        var advice = ": remove external, or set that where it is created";
        context.error(resource.place(), section + "." + name, message + advice);
      } else {
        context.warn(resource.place(), section + "." + name, message);
      }
      ignored.forEach(entries(resource)::remove);
    }
  }
}
