package dev.skein.cli.image;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.skein.cli.framework.FailureException;
import dev.skein.common.file.TextFile;
import dev.skein.model.image.ImageName;
import dev.skein.proto.v1.StoredImage;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/// What decides a build's result, as far as the client can see it.
record BuildInputs(BuildSpec build) {
  private static final String IMAGE = "docker-image://";
  private static final Pattern BASE =
      Pattern.compile("(?im)(?:^[ \\t]*FROM[ \\t]+(?:--\\S+[ \\t]+)*|[-,]from=)([^\\s,]+)");

  private static final Pattern DEFAULT =
      Pattern.compile("(?im)^[ \\t]*ARG[ \\t]+(\\w+)=[\"']?([^\\s\"']*)");
  private static final Pattern VARIABLE =
      Pattern.compile("\\$(?:(\\w+)|\\{(\\w+)(?::?-([^}]*))?})");

  /// The tags as the cluster shows them.
  List<String> tags() {
    return build.tags().stream().map(tag -> ImageName.parse(tag).familiar()).toList();
  }

  /// The names of other images that it starts from or copies from.
  Set<String> bases() throws IOException {
    var dockerfile = dockerfile();
    var args = new HashMap<>(build.args());
    DEFAULT
        .matcher(dockerfile)
        .results()
        .forEach(arg -> args.putIfAbsent(arg.group(1), arg.group(2)));
    var bases = new TreeSet<String>();
    Stream.concat(
            BASE.matcher(dockerfile).results().map(found -> expanded(found.group(1), args)),
            build.additionalContexts().values().stream()
                .filter(context -> context.startsWith(IMAGE))
                .map(context -> context.substring(IMAGE.length())))
        .filter(ImageName::isValid)
        .forEach(name -> bases.add(ImageName.parse(name).familiar()));
    tags().forEach(bases::remove);
    return bases;
  }

  /// Replaces `$A`, `${A}` and `${A:-default}`.
  private static String expanded(String name, Map<String, String> args) {
    return VARIABLE
        .matcher(name)
        .replaceAll(use -> {
          var value = args.getOrDefault(use.group(use.group(1) == null ? 2 : 1), "");
          return Matcher.quoteReplacement(
              value.isEmpty() && use.group(3) != null ? use.group(3) : value);
        });
  }

  private String dockerfile() throws IOException {
    return build.dockerfile().startsWith("/")
        ? new String(TextFile.bytes(Path.of(build.dockerfile()), TextFile.BYTES_MAX), ISO_8859_1)
        : build.inline();
  }

  /// A digest of the inputs, or "" if some are remote. As in the builders' caches, the values of
  /// secrets don't count: anybody who sees the digest could try to guess them.
  ///
  /// @param stored the cluster's images, which may be among the bases
  String digest(List<String> platforms, List<StoredImage> stored, UserCache cache)
      throws IOException {
    var inputs = new InputDigest(cache);
    var contexts = new TreeMap<>(build.additionalContexts());
    contexts.put("", build.context());
    for (var context : contexts.entrySet()) {
      var place = context.getValue();
      if (place.startsWith("/")) {
        var dockerfile = context.getKey().isEmpty() ? build.dockerfile() : "";
        inputs.add("context", List.of(context.getKey()));
        inputs.addFiles(place + "\n" + dockerfile, files(Path.of(place), dockerfile));
      } else if (place.startsWith(IMAGE)) {
        inputs.add("context", List.of(context.getKey(), place));
      } else {
        return "";
      }
    }
    inputs.add("dockerfile", List.of(dockerfile()));
    new TreeMap<>(build.args()).forEach((name, value) -> inputs.add("arg", List.of(name, value)));
    inputs.add("secrets", build.secrets().keySet().stream().sorted().toList());
    inputs.add("options", build.options());
    inputs.add("platforms", platforms);
    for (var base : bases()) {
      stored.stream()
          .filter(image -> image.getTagsList().contains(base))
          .findFirst()
          .ifPresent(image -> inputs.add("base", List.of(base, image.getDigest())));
    }
    return inputs.digest();
  }

  /// Builders differ in which of several ignore files they read, so a file counts unless all of
  /// these ignore it.
  private static List<SourceFile> files(Path context, String dockerfile) throws IOException {
    if (!Files.isDirectory(context)) {
      throw new FailureException("the build context " + context + " is no directory");
    }
    var rules = new ArrayList<IgnoreRules>();
    for (var name : List.of(".dockerignore", ".containerignore")) {
      for (var file : List.of(context.resolve(name), context.resolve(dockerfile + name))) {
        if (Files.isRegularFile(file)) {
          rules.add(new IgnoreRules(TextFile.read(file)));
        }
      }
    }
    var files = new ArrayList<SourceFile>();
    collect(SourceFile.of(context.toRealPath(), SourceFile.ROOT), rules, files);
    return files;
  }

  private static void collect(SourceFile directory, List<IgnoreRules> rules, List<SourceFile> files)
      throws IOException {
    for (var file : directory.children()) {
      var ignored = !rules.isEmpty() && rules.stream().allMatch(each -> each.ignores(file.name()));
      if (!ignored) {
        files.add(file);
      }
      if (file.isDirectory()
          && !(ignored && rules.stream().allMatch(each -> each.ignoresAllOf(file.name())))) {
        try {
          collect(file, rules, files);
        } catch (AccessDeniedException _) {
          // Often a container's data. The builder reports it if the build needs it.
        }
      }
    }
  }
}
