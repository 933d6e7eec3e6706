package dev.skein.manager.review;

import dev.skein.model.image.ImageName;
import dev.skein.proto.v1.ContainerSpec;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/// What a container runs, regardless of the image's version.
///
/// @param command the words before the first option; empty for the image's own server
/// @param options the remaining words
record Program(String repository, List<String> command, List<String> options) {
  /// These are also named after their images, but their arguments choose the program.
  private static final Set<String> INTERPRETERS =
      Set.of("bash", "bun", "busybox", "deno", "node", "perl", "php", "pypy", "python", "ruby");

  static Program of(ContainerSpec container) {
    var image = container.getImage();
    var repository = ImageName.isValid(image) ? ImageName.parse(image).fullRepository() : image;
    var words =
        Stream.concat(container.getCommandList().stream(), container.getArgsList().stream())
            .toList();
    var command = words.stream().takeWhile(word -> !word.startsWith("-")).toList();
    var options = words.subList(command.size(), words.size());
    return new Program(
        repository, isImageServer(command, repository, container) ? List.of() : command, options);
  }

  /// The managers don't know an image's default command. A server such as `postgres`, `mongod` or
  /// `redis-server` is named after its image or its data directory, and takes no subcommand.
  private static boolean isImageServer(
      List<String> command, String repository, ContainerSpec container) {
    if (command.isEmpty() || !command.stream().skip(1).allMatch(word -> word.startsWith("/"))) {
      return false;
    }
    var executable = findBaseName(command.getFirst());
    if (INTERPRETERS.contains(executable)) {
      return false;
    }
    var name = executable.replaceFirst("(d|-server)$", "");
    return List.of(executable, name).contains(findBaseName(repository))
        || (name.length() > 2
            && container.getMountsList().stream()
                .anyMatch(mount -> mount.getTarget().startsWith("/var/lib/" + name)));
  }

  private static String findBaseName(String path) {
    return path.substring(path.lastIndexOf('/') + 1);
  }

  /// Whether both differ only in options. Where both give options to an explicit command, these may
  /// choose the program, as in `sh -c` or `python -m`.
  boolean isSameAs(Program other) {
    return repository.equals(other.repository)
        && command.equals(other.command)
        && (command.isEmpty()
            || options.isEmpty()
            || other.options.isEmpty()
            || options.equals(other.options));
  }
}
