package dev.skein.cli.compose.read;

import static dev.skein.cli.compose.read.ValueAccess.child;
import static dev.skein.cli.compose.read.ValueAccess.put;
import static dev.skein.cli.compose.read.ValueAccess.text;

import dev.skein.cli.compose.model.ComposeProject;
import dev.skein.cli.compose.model.ComposeValue;
import dev.skein.cli.compose.model.ComposeValue.Mapping;
import dev.skein.cli.compose.model.SourceLocation;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The rules for single records of a file that [ComposeSchema] can't state.
///
/// @param directory the base of relative paths
record ComposeEntryRules(LoadContext reading, Path directory, Map<String, String> variables) {
  /// Says in a printed file that a bind's absolute source was written as a relative path.
  static final String PRINTED_RELATIVE = "x-relative";

  /// Reports a key that the record does not have.
  void unknown(String name, SchemaType type, String key, SourceLocation place) {
    var otherwise = "remove it, or begin it with x-";
    if (type.name().equals("file")) {
      otherwise = "a service belongs below \"services:\", and an extension begins with x-";
    }
    var advice = reading.advice(name, type.fields().keySet(), otherwise);
    for (var other : List.of(ComposeSchema.SERVICE.child("deploy"), ComposeSchema.SERVICE)) {
      if (advice.equals(otherwise) && other.fields().containsKey(name)) {
        advice =
            "it belongs directly below "
                + (other.name().equals("deploy") ? "\"deploy:\"" : "a service");
      }
    }
    var misplaced = misplaced(name, type);
    if (misplaced != null) {
      reading.error(place, key, misplaced);
      return;
    }
    if (name.indexOf('\u00a0') >= 0) {
      advice = "replace its no-break spaces";
    }
    reading.error(place, key, "unknown key: " + advice);
  }

  /// The advice for a key that another kind of container has; null for any other key.
  private static @Nullable String misplaced(String name, SchemaType type) {
    var isOfServices = ComposeSchema.SERVICE.fields().containsKey(name);
    return switch (type.name()) {
      case "service" ->
          name.equals("triggers") ? "only a job has it: move the service below \"jobs:\"" : null;
      case "job" -> {
        if (name.equals("schedule") || name.equals("manual")) {
          yield "it belongs below \"triggers:\"";
        }
        yield isOfServices
            ? "only a service has it: remove it, or write a service with x-skein.schedule"
            : null;
      }
      case "starter" ->
          isOfServices ? "a step of pre_start can't have it: write it under the service" : null;
      default -> null;
    };
  }

  /// Applies the rules that concern several keys of a record.
  @Nullable ComposeValue finished(Mapping record, SchemaType type, String key) {
    try {
      switch (type.name()) {
        case "mount" -> finishMount(record, key);
        case "port" -> {
          if (child(record, "host_ip") != null && !text(record, "host_ip").contains("$")) {
            put(record, "host_ip", ShortForms.address(text(record, "host_ip")));
          }
        }
        case "build" -> {
          // It stays relative, but must be a path.
          if (!text(record, "dockerfile").isEmpty()) {
            var _ = path(text(record, "dockerfile"));
          }
        }
        case "network", "volume", "secret", "config" -> finishResource(record);
        default -> {}
      }
      return record;
    } catch (IllegalArgumentException e) {
      reading.error(record.place(), key, String.valueOf(e.getMessage()));
      return null;
    }
  }

  private void finishMount(Mapping mount, String key) {
    if (mount.entries().remove(ShortForms.UNKNOWN_OPTION) != null) {
      reading.error(mount.place(), key, "has an unknown option: write ro, rw, z or nocopy");
    }
    var target = text(mount, "target");
    if (target.startsWith("/")) {
      put(mount, "target", ScalarRules.cleaned(target));
    }
    var source = text(mount, "source");
    var printedRelative = mount.entries().remove(PRINTED_RELATIVE);
    if (!text(mount, "type").equals("bind")
        || (reading.options.skipInterpolation() && source.contains("$"))) {
      return;
    }
    if (source.isEmpty()) {
      throw new IllegalArgumentException("a bind needs a source: write its path");
    }
    put(mount, "source", path(source));
    // A home directory is no part of the project, and may hold credentials: it is not shipped.
    var inProject = !ScalarRules.isAbsolute(source) && !source.matches("~(/.*)?");
    if (inProject || (source.startsWith("/") && text(printedRelative).equals("true"))) {
      if (!inProject || List.of(source.split("/", -1)).contains("..")) {
        requireFolder();
      }
      put(mount, ComposeProject.RELATIVE, "true");
    }
  }

  private void requireFolder() {
    if (reading.options.isPasted()) {
      throw new IllegalArgumentException(
          ComposeProject.notPasted(
              "folder", "use a named volume, a config with \"content\", or an absolute path"));
    }
  }

  /// The absolute form of a path. Paths of Windows stay as they are.
  String path(String text) {
    if (text.equals("~") || text.startsWith("~/")) {
      requireFolder();
    }
    return ScalarRules.path(text, directory, variables);
  }

  private void finishResource(Mapping resource) {
    if (child(resource, "external") instanceof Mapping external) {
      var name = external.entries().get("name");
      var other = name == null ? null : resource.entries().put("name", name);
      if (other != null && !text(other).equals(text(name))) {
        throw new IllegalArgumentException("name and external.name differ: write only name");
      }
      put(resource, "external", "true");
    }
    var options = child(resource, "driver_opts");
    var device = text(options, "device");
    if (options != null && text(options, "o").equals("bind") && device.matches("[.~].*")) {
      requireFolder();
      put(options, "device", path(device));
    }
  }
}
