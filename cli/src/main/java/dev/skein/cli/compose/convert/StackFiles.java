package dev.skein.cli.compose.convert;

import com.google.protobuf.ByteString;
import dev.skein.cli.compose.model.ComposeKey;
import dev.skein.cli.framework.FailureMessages;
import dev.skein.common.file.TextFile;
import dev.skein.proto.v1.ConfigSpec;
import dev.skein.proto.v1.FileTarget;
import dev.skein.proto.v1.Templating;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/// Maps the secrets or the configs of a project. Only those that services use go to the cluster, so
/// the secrets of builds stay on the client.
final class StackFiles {
  private static final String INSTEAD_OF_FILE =
      "write \"environment: NAME\" and put NAME among the variables";

  private final StackNamespace namespace;
  private final ComposeKey declared;
  private final int bytesLimit;
  private final Map<String, ConfigSpec> used = new TreeMap<>();

  /// The keys of those that are in `used`.
  private final Set<String> read = new HashSet<>();

  /// A file of a task.
  record Reference(String name, FileTarget file) {}

  /// @param declared the top-level `secrets` or `configs`
  /// @param bytesLimit the least size that managers refuse
  StackFiles(StackNamespace namespace, ComposeKey declared, int bytesLimit) {
    this.namespace = namespace;
    this.declared = declared;
    this.bytesLimit = bytesLimit;
  }

  Collection<ConfigSpec> specs() {
    return used.values();
  }

  /// A service's files, in the order of their names.
  List<Reference> references(ComposeKey service) {
    var references = new ArrayList<Reference>();
    for (var given : service.get(declared.name()).items()) {
      var source = given.get("source").text();

      var name = use(source);
      // The short form has the full path in a project, and only the name from Docker's client.
      var target = given.get("target").textOr(source);
      var isUsual = declared.name().equals("secrets") && target.equals("/run/secrets/" + source);
      var file =
          FileTarget.newBuilder()
              .setName(isUsual ? source : target)
              .setUid(owner(given.get("uid")))
              .setGid(owner(given.get("gid")))
              .setMode(given.get("mode").mode().orElse(0444));
      references.add(new Reference(name, file.build()));
    }
    references.sort(Comparator.comparing(Reference::name));
    return references;
  }

  /// Makes the one with this key part of the stack, and returns its name in the cluster.
  String use(String key) {
    var object = declared.get(key);
    var name = namespace.name(object);
    if (StackNamespace.isExternal(object)) {
      if (isGenerated(object)) {
        object.error("an external secret can't be generated: remove external or generate");
      }
    } else if (read.add(key)) {
      var spec = spec(object, name);
      if (!used.computeIfAbsent(name, _ -> spec).equals(spec)) {
        object.error("another one is named " + name + " too, and differs: rename one");
      }
    }
    return name;
  }

  /// `file` and `environment` may stand beside `generate`, but only Docker Compose reads them.
  private static boolean isGenerated(ComposeKey object) {
    return object.get(SkeinKeys.KEY).allowing("generate").get("generate").isTrue();
  }

  private static String owner(ComposeKey id) {
    if (!id.text().matches("[0-9]{0,9}")) {
      id.error("must be a number of up to 9 digits");
    }
    return id.textOr("0");
  }

  private ConfigSpec spec(ComposeKey object, String name) {
    var spec = ConfigSpec.newBuilder().setName(name);
    spec.putAllLabels(namespace.labels(object.get("labels").pairs()));
    if (isGenerated(object)) {
      return spec.setGenerate(true).build();
    }
    object
        .get("template_driver")
        .read(text -> Templating.newBuilder().setName(text))
        .ifPresent(spec::setTemplating);
    var sources = List.of("file", "environment", "content");
    if (object.has(SkeinKeys.KEY)
        && sources.stream().noneMatch(object::has)
        && !object.get(SkeinKeys.KEY).hasErrors()) {
      object.error("has no value: write file, environment or \"x-skein: {generate: true}\"");
    }
    for (var key : sources) {
      object.get(key).read(text -> data(key, text)).ifPresent(spec::setData);
    }
    object.spend(spec.getData().size());
    return spec.build();
  }

  private ByteString data(String key, String text) {
    var data =
        switch (key) {
          case "file" -> content(namespace.project().file(text, INSTEAD_OF_FILE));
          case "environment" -> ByteString.copyFromUtf8(variable(namespace, text));
          default -> ByteString.copyFromUtf8(text);
        };
    var what = key.equals("content") ? "it" : text;
    ComposeKey.require(
        !data.isEmpty(),
        "%s is empty, and a cluster keeps no empty %s: give it at least a line break"
            .formatted(what, declared.name()));
    ComposeKey.require(
        data.size() < bytesLimit,
        "%s must be smaller than %d KiB: put it into the image, or mount it with a relative bind"
            .formatted(what, bytesLimit >> 10));
    return data;
  }

  private ByteString content(Path file) {
    try {
      return ByteString.copyFrom(TextFile.firstBytes(file, bytesLimit));
    } catch (IOException e) {
      throw new IllegalArgumentException(FailureMessages.message(e), e);
    }
  }

  /// @throws IllegalArgumentException if it is not set
  static String variable(StackNamespace namespace, String name) {
    var value = namespace.project().variables().get(name);
    if (value == null) {
      throw new IllegalArgumentException(
          "the variable " + name + " is not set: set it in the environment or in .env");
    }
    return value;
  }
}
