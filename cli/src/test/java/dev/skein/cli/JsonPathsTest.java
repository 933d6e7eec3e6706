package dev.skein.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import dev.skein.cli.format.HumanUnits;
import dev.skein.proto.v1.Added;
import dev.skein.proto.v1.Options;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/// A misspelt JSON path reads as an absent field, so the client would fail silently. The sources
/// don't say at which message a path begins, and any message counts.
class JsonPathsTest {
  private static final String ARGUMENT = "(?:[^(),]|\\((?:[^()]|\\([^()]*\\))*\\))+";

  /// The path in a call of `Json` or `Arguments`, perhaps after a prefix. Calls may be nested.
  private static final Pattern PASSED =
      Pattern.compile(
          "(?:\\bJson\\.(?:at|texts?|pairs|number|flag|array|object|make|set)\\("
              + "|\\barguments\\s*\\.copy(?:Pairs)?\\([^,]+,)(?="
              + ARGUMENT
              + ",\\s*(?:\\w+ \\+ |[\\w.]+\\.path\\()?\"([\\w.]+)\"[,)])");

  /// A path of several names is recognised anywhere, also in a constant.
  private static final Pattern DOTTED = Pattern.compile("\"([A-Z]\\w*(?:\\.[A-Z]\\w*)+)\\.?\"");

  /// Paths into JSON that no message describes.
  private static final Set<String> WITHOUT_MESSAGE =
      Set.of(
          // Docker's config.json.
          "RegistryLoginStore auths",
          "RegistryLoginStore credHelpers",
          "RegistryLoginStore credsStore",
          // Docker's description of an image.
          "ContainerImages ImageManifestDescriptor.digest",
          "ContainerImages Manifests",
          // The Compose files of an import. "s" ends a kind's plural.
          "ComposeContainers configs",
          "ComposeContainers jobs",
          "ComposeContainers services",
          "ComposeContainers source",
          "ComposeContainers target",
          "ComposeContainers triggers.schedule",
          "DataLayout services",
          "DataLayout target",
          "DataLayout volumes",
          "SourceSurvey services",
          "SwarmServices constraints",
          "SwarmServices deploy",
          "SwarmServices deploy.placement",
          "SwarmServices external",
          "SwarmServices s",
          "SwarmServices volumes",
          // An exported Compose file.
          "JobFields concurrency",
          "JobFields depends_on",
          "JobFields deploy",
          "JobFields reservations",
          "JobFields resources",
          "StepFields deploy.mode",
          // A field of Docker that the daemon refuses unless it has its default.
          "ServiceSpecEdit Isolation",
          // Only Docker's daemon sends them.
          "SourceSurvey SecurityOptions",
          "VersionCommand Server.GitCommit",
          // The client describes itself.
          "VersionCommand Client.Arch",
          "VersionCommand Client.JavaVersion");

  @Test
  void everyLiteralPathNamesFieldsOfTheApi() throws Exception {
    List<Descriptor> messages = messages();
    Set<String> unknown = new TreeSet<>();
    int checked = 0;
    for (Path file : files("src/main/java")) {
      for (String path : paths(Files.readString(file))) {
        checked++;
        // `skein version` puts the daemon's answer below `Server`.
        if (!exists(messages, path.replaceFirst("^Server\\.", ""))) {
          unknown.add(file.getFileName().toString().replace(".java", " ") + path);
        }
      }
    }
    assertThat(checked).isGreaterThan(400);
    assertThat(unknown).containsExactlyInAnyOrderElementsOf(WITHOUT_MESSAGE);
  }

  @Test
  void misspeltAndMisplacedNamesAreFound() throws Exception {
    List<Descriptor> messages = messages();
    String source =
        """
        Json.text(client.object(path(), Json.text(node, "Slott")), "NodesID");
        Json.set(spec, CONTAINER + "Arg", "Value");
        arguments.copy("name", spec, "Nmae");
        List.of("Spec.Name", "Spec.Name.Index", "Version.Name", "Endpoint.Ports.Name");
        """;
    assertThat(paths(source))
        .filteredOn(path -> !exists(messages, path))
        .containsExactlyInAnyOrder(
            "Slott",
            "NodesID",
            "Arg",
            "Nmae",
            "Spec.Name.Index",
            "Version.Name",
            "Endpoint.Ports.Name");
  }

  private static List<String> paths(String source) {
    return Stream.of(PASSED, DOTTED)
        .flatMap(pattern -> pattern.matcher(source).results())
        .map(found -> found.group(1))
        .distinct()
        .toList();
  }

  private static boolean exists(List<Descriptor> messages, String path) {
    String[] names = path.split("\\.", 2);
    return messages.stream()
        .flatMap(JsonPathsTest::fields)
        .filter(field -> hasName(field, names[0]))
        .anyMatch(field ->
            names.length == 1
                || field.isMapField()
                || (field.getJavaType() == FieldDescriptor.JavaType.MESSAGE
                    && !field.isRepeated()
                    && exists(List.of(field.getMessageType()), names[1])));
  }

  /// Includes the fields that the API adds to the message's JSON.
  private static Stream<FieldDescriptor> fields(Descriptor message) {
    Descriptor added = Added.getDescriptor().findNestedTypeByName(message.getName());
    return Stream.concat(Stream.of(message), Stream.ofNullable(added))
        .flatMap(type -> type.getFields().stream());
  }

  /// Follows the rules in `options.proto`.
  private static boolean hasName(FieldDescriptor field, String name) {
    String json = field.getJsonName();
    return json.equalsIgnoreCase(name)
        && name.equals(field.toProto().hasJsonName() ? json : HumanUnits.capital(json))
        && !field.getOptions().getExtension(Options.internal);
  }

  private static List<Descriptor> messages() throws IOException, ReflectiveOperationException {
    List<Descriptor> messages = new ArrayList<>();
    for (Path file : files("../proto/src/main/protobuf/skein/v1")) {
      var first = Pattern.compile("(?m)^message (\\w+)").matcher(Files.readString(file));
      if (first.find()) {
        Class<?> type = Class.forName("dev.skein.proto.v1." + first.group(1));
        var message = (Descriptor) type.getMethod("getDescriptor").invoke(null);
        messages.addAll(message.getFile().getMessageTypes());
      }
    }
    for (int i = 0; i < messages.size(); i++) {
      messages.addAll(messages.get(i).getNestedTypes());
    }
    return messages;
  }

  private static List<Path> files(String directory) throws IOException {
    try (Stream<Path> files = Files.walk(Path.of(directory))) {
      return files.filter(Files::isRegularFile).toList();
    }
  }
}
