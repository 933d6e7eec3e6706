package dev.skein.cli.compose.convert;

import dev.skein.cli.compose.model.ComposeKey;
import dev.skein.cli.compose.model.ComposeProject;
import dev.skein.cli.image.BuildSpec;
import dev.skein.cli.option.ContainerOptionTypes;
import dev.skein.cli.value.TemplateRuntime;
import dev.skein.common.text.LetterCase;
import dev.skein.common.text.Quantity;
import dev.skein.common.time.GoDuration;
import dev.skein.model.image.ImageName;
import dev.skein.model.image.PullPolicy;
import dev.skein.proto.v1.StackService;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Pattern;

/// Maps `image`, `build` and `pull_policy`.
final class StackBuilds {
  /// Begins an additional context that is the image of another service.
  private static final String SERVICE = "service:";

  private final StackNamespace namespace;
  private final ComposeKey root;
  private final List<BuildSpec> builds = new ArrayList<>();

  /// The builds by each of their tags.
  private final Map<ImageName, BuildSpec> byTag = new HashMap<>();

  StackBuilds(StackNamespace namespace, ComposeKey root) {
    this.namespace = namespace;
    this.root = root;
    for (var service : root.get("services").entries()) {
      var policy = service.get("pull_policy");
      var pulled = policy.text().equals("always") && service.get("image").isSet();
      if (service.get("build").isSet() && !pulled) {
        if (namespace.project().pasted()) {
          var advice = "remove \"build\" and name an image that has been pushed";
          service.get("build").error(ComposeProject.notPasted("sources to build", advice));
        } else if (hasFiles(service)) {
          add(service);
        }
      }
    }
  }

  /// How long a service keeps the digest of its tag; empty if the file does not say.
  static Optional<Duration> pullPeriod(ComposeKey service) {
    var policy = service.get("pull_policy");
    return switch (policy.text()) {
      case "missing", "never", "build" -> Optional.of(ConvertedStack.FOREVER);
      case "" -> service.get("pull_refresh_after").read(StackBuilds::period);
      case "always" -> Optional.of(Duration.ZERO);
      case "daily" -> Optional.of(Duration.ofDays(1));
      case "weekly" -> Optional.of(Duration.ofDays(7));
      case "refresh" ->
          service
              .get("pull_refresh_after")
              .read(StackBuilds::period)
              .or(() -> Optional.of(Duration.ZERO));
      default -> policy.read(text -> period(text.replaceFirst("^every_", "")));
    };
  }

  /// Labels a service with `pull_policy: never`, or one of its `pre_start` steps that has the same
  /// image. A built image needs no label, because it is pinned to the cluster's own.
  StackService withPullPolicy(ComposeKey service, StackService converted) {
    var image = converted.getSpec().getTaskTemplate().getContainerSpec().getImage();
    if (!service.get("pull_policy").text().equals(PullPolicy.NEVER)
        || !image.equals(resolve(written(service)))
        || !ImageName.isValid(image)
        || byTag.containsKey(ImageName.parse(image))) {
      return converted;
    }
    var labelled = converted.toBuilder();
    var task = labelled.getSpecBuilder().getTaskTemplateBuilder();
    task.getContainerSpecBuilder().putLabels(PullPolicy.LABEL, PullPolicy.NEVER);
    return labelled.build();
  }

  private static Duration period(String text) {
    var parts = Pattern.compile("(?:([0-9]{1,4})w)?((?:[0-9]{1,6}[dhms])*)").matcher(text);
    ComposeKey.require(
        !text.isEmpty() && parts.matches(),
        "use always, missing, daily, weekly, or a period such as every_12h");
    var weeks = Duration.ofDays(parts.group(1) == null ? 0 : 7 * Long.parseLong(parts.group(1)));
    return weeks.plusNanos(parts.group(2).isEmpty() ? 0 : GoDuration.parseWithDays(parts.group(2)));
  }

  List<BuildSpec> builds() {
    return List.copyOf(builds);
  }

  /// A service's image as it is written, or Compose's name for what it builds.
  String written(ComposeKey service) {
    var usual = LetterCase.lower(namespace.project().name() + "-" + service.name());
    var name = ImageName.isValid(usual) ? usual : StackNamespace.slug(usual, "image");
    return service.get("image").textOr(service.get("build").isSet() ? name + ":latest" : "");
  }

  /// The first tag of the build that makes an image, or else its name as Docker's client sends it.
  String resolve(String image) {
    if (!ImageName.isValid(image) || !TemplateRuntime.ofImage(image).hasImage()) {
      return image;
    }
    var name = ImageName.parse(image);
    var build = byTag.get(name);
    return build == null ? name.familiar() : build.tags().getFirst();
  }

  /// Stack files often travel without their sources, and then name an image that has been pushed.
  private boolean hasFiles(ComposeKey service) {
    var build = service.get("build");
    var context = build.get("context").text();
    if (!context.startsWith("/")) {
      return true;
    }
    var needed = Files.isDirectory(Path.of(context)) ? dockerfile(build) : context;
    if (needed.isEmpty() || (!needed.equals(context) && Files.exists(Path.of(needed)))) {
      return true;
    }
    var missing = needed + " is missing: give the directory as context, and the file as dockerfile";
    if (!service.get("image").isSet()) {
      build.error(missing);
    } else if (namespace.project().stackFile()
        && !service.get("pull_policy").text().equals("build")) {
      build.warn(needed + " is missing, so the image is not built but pulled");
    } else {
      build.error(missing + ", or remove build to pull the image");
    }
    return false;
  }

  private void add(ComposeKey service) {
    var given = service.get("build");
    var names = new ArrayList<>(given.get("tags").texts());
    names.addFirst(written(service));
    var tags = new LinkedHashSet<String>();
    for (var tag : names) {
      if (!ImageName.isValid(tag) || tag.contains("@")) {
        given.error(
            "a built image can't have the name '" + tag + "': use NAME[:TAG] in lower case");
        return;
      }
      tags.add(ImageName.parse(tag).familiar());
    }
    var first = byTag.get(ImageName.parse(tags.getFirst()));
    var build =
        build(
            service,
            first != null && first.tags().containsAll(tags) ? first.tags() : List.copyOf(tags));
    if (build.equals(first)) {
      return;
    }
    for (var tag : tags) {
      var other = byTag.putIfAbsent(ImageName.parse(tag), build);
      if (other != null) {
        given.error(
            "another service builds %s differently: give this one its own image, or leave its build out"
                .formatted(tag));
      }
    }
    builds.add(build);
  }

  private BuildSpec build(ComposeKey service, List<String> tags) {
    var given = service.get("build");
    var args = new TreeMap<String, String>();
    given.get("args").entries().stream()
        .filter(ComposeKey::isSet)
        .forEach(arg -> args.put(arg.name(), arg.text()));
    var contexts = new TreeMap<String, String>();
    given
        .get("additional_contexts")
        .entries()
        .forEach(each -> contexts.put(each.name(), context(each)));
    var platform = service.get("platform").text();
    var always =
        service.get("pull_policy").text().equals("build")
            || given.get("no_cache").isTrue()
            || given.get("pull").isTrue();
    return new BuildSpec(
        tags,
        given.get("context").text(),
        dockerfile(given),
        given.get("dockerfile_inline").text(),
        args,
        contexts,
        platform.isEmpty() ? given.get("platforms").texts() : List.of(platform),
        secrets(given.get("secrets")),
        options(given),
        always);
  }

  /// An additional context, as builders take it.
  private String context(ComposeKey given) {
    if (!given.text().startsWith(SERVICE)) {
      return given.text();
    }
    var other = root.get("services").get(given.text().substring(SERVICE.length()));
    if (!other.isSet()) {
      given.error("there is no service " + other.name() + ": name one of an active profile");
    }
    return "docker-image://" + written(other);
  }

  /// "" for an inline one. Like the builders, takes another usual name if there is no `Dockerfile`.
  private static String dockerfile(ComposeKey build) {
    var context = build.get("context").text();
    var name = build.get("dockerfile").text();
    if (name.isEmpty() || !context.startsWith("/")) {
      return name;
    }
    var names =
        name.equals("Dockerfile") ? List.of(name, "dockerfile", "Containerfile") : List.of(name);
    var files = names.stream().map(each -> Path.of(context).resolve(each).normalize()).toList();
    return files.stream().filter(Files::exists).findFirst().orElse(files.getFirst()).toString();
  }

  private Map<String, BuildSpec.Secret> secrets(ComposeKey list) {
    var secrets = new TreeMap<String, BuildSpec.Secret>();
    for (var given : list.items()) {
      var source = given.get("source").text();
      var id = given.get("target").textOr(source);
      var declared = root.get("secrets").get(source);
      if (declared.get("file").isSet()) {
        var file = namespace.project().file(declared.get("file").text(), "name an image");
        secrets.put(id, new BuildSpec.Secret.InFile(file));
      } else if (declared.get("environment").isSet()) {
        declared
            .get("environment")
            .read(name -> StackFiles.variable(namespace, name))
            .ifPresent(value -> secrets.put(id, new BuildSpec.Secret.Given(value)));
      } else {
        given.error(
            "a build runs on the client: declare '" + source + "' with file or environment");
      }
    }
    return secrets;
  }

  private static List<String> options(ComposeKey build) {
    var options = new ArrayList<String>();
    for (var key : List.of("target", "network")) {
      if (!build.get(key).text().isEmpty()) {
        options.add("--" + key + "=" + build.get(key).text());
      }
    }
    if (build.get("no_cache").isTrue()) {
      options.add("--no-cache");
    }
    if (build.get("pull").isTrue()) {
      options.add("--pull");
    }
    build
        .get("shm_size")
        .read(Quantity::bytes)
        .ifPresent(size -> options.add("--shm-size=" + size));
    build
        .get("labels")
        .pairs()
        .forEach((key, value) -> options.add("--label=" + key + "=" + value));
    build
        .get("ssh")
        .pairs()
        .forEach((id, path) -> options.add("--ssh=" + id + (path.isEmpty() ? "" : "=" + path)));
    build
        .get("extra_hosts")
        .texts()
        .forEach(host -> options.add("--add-host=" + host.replaceFirst("=", ":")));
    for (var limit : ContainerOptionTypes.ulimits(build.get("ulimits"))) {
      options.add("--ulimit=" + ContainerOptionTypes.ulimitText(limit));
    }
    return options;
  }
}
