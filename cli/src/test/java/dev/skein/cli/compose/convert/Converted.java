package dev.skein.cli.compose.convert;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.compose.model.ComposeProject;
import dev.skein.cli.compose.model.Diagnostics;
import dev.skein.cli.compose.read.ComposeFiles;
import dev.skein.cli.compose.read.ComposeOptions;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StackService;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;

/// A project, converted to the stack `shop`.
record Converted(ConvertedStack conversion, List<String> errors, List<String> warnings) {
  static Converted of(Path directory, String yaml) throws IOException {
    return of(read(directory, yaml));
  }

  static Converted of(ComposeProject project) {
    var problems = new Diagnostics();
    var conversion = ConvertedStack.of(project, problems);
    return new Converted(
        conversion,
        problems.errors(),
        Stream.concat(problems.notes().stream(), problems.warnings().stream()).toList());
  }

  static ComposeProject read(Path directory, String yaml) throws IOException {
    Files.writeString(directory.resolve("compose.yaml"), yaml + "\nname: shop\n");
    var problems = new Diagnostics();
    var project =
        ComposeFiles.load(
            ComposeOptions.in(directory, Map.of("TOKEN", "hush", "HOME", "/home/me")), problems);
    assertThat(problems.errors()).isEmpty();
    return Objects.requireNonNull(project);
  }

  StackService service(String key) {
    assertThat(errors).isEmpty();
    return conversion.content().getServicesList().stream()
        .filter(each -> each.getSpec().getName().equals("shop_" + key))
        .findFirst()
        .orElseThrow();
  }

  ServiceSpec spec(String key) {
    return service(key).getSpec();
  }

  ContainerSpec container(String key) {
    return spec(key).getTaskTemplate().getContainerSpec();
  }
}
