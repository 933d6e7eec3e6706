package dev.skein.system.released;

import dev.skein.api.endpoint.OperationTable;
import dev.skein.api.http.ApiConfig;
import dev.skein.api.http.PathPattern;
import dev.skein.state.Kinds;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.MethodDescriptor;
import java.io.File;
import java.io.IOException;
import java.lang.classfile.ClassFile;
import java.lang.classfile.constantpool.StringEntry;
import java.lang.reflect.Proxy;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/// Lists what a build offers to programs, as far as its classes tell: one entry for each fact, so
/// that an addition never changes an entry. It also runs on the class path of a release.
public final class ProgramSurface {
  private static final Pattern METRIC = Pattern.compile("(skein|process|jvm)(_[a-z]+){2,}");
  private static final Pattern SCRIPT_VARIABLE = Pattern.compile("\\$\\{?(SKEIN_[A-Z_]+)");
  private static final Pattern VARIABLE =
      Pattern.compile(
          "((SKEIN|DOCKER|XDG)_[A-Z_]+|PORT|COLUMNS|TZ|SSL_CERT_FILE)\\u0001?"); // Or a prefix.

  /// Classes that only consume variables of tasks. They would hide that a variable is not set.
  private static final Pattern CONSUMER =
      Pattern.compile("(?i).*(whoami|\\.train\\.|\\.chaos\\.(command|workload)\\.).*");

  private ProgramSurface() {}

  /// Writes the surface and the object kinds of the build on the class path: `CHECKOUT DIRECTORY`.
  public static void main(String[] arguments) throws Exception {
    var kinds = Kinds.ALL.stream().map(Object::toString).sorted().toList();
    Files.write(Path.of(arguments[1], "kinds.txt"), kinds);
    for (var file : of(Path.of(arguments[0])).entrySet()) {
      Files.write(Path.of(arguments[1], file.getKey()), new TreeSet<>(file.getValue()));
    }
  }

  /// The entries, by the name of their file.
  static Map<String, Collection<String>> of(Path checkout) throws Exception {
    var classes = classes();
    var commands = new CommandSurface();
    var messages = new MessageSurface(classes.keySet());
    var metrics = classes.values().stream().flatMap(List::stream).filter(METRIC.asMatchPredicate());
    return Map.of(
        "commands.txt",
        commands.entries(),
        "defaults.txt",
        commands.defaults(),
        "routes.txt",
        routes(),
        "protobuf.txt",
        messages.protobuf(),
        "json.txt",
        messages.json(),
        "variables.txt",
        variables(classes, checkout),
        "metric-names.txt",
        metrics.toList());
  }

  /// The program's classes, each with its string constants.
  private static Map<String, List<String>> classes() throws IOException {
    var classes = new TreeMap<String, List<String>>();
    for (var entry : System.getProperty("java.class.path").split(File.pathSeparator, -1)) {
      var path = Path.of(entry);
      if (path.endsWith("classes") && Files.isDirectory(path)) {
        read(path, classes);
      } else if (entry.matches(".*/skein-[^/]*(?<!-tests)\\.jar")) {
        try (var jar = FileSystems.newFileSystem(path)) {
          read(jar.getPath("/"), classes);
        }
      }
    }
    return classes;
  }

  private static void read(Path root, Map<String, List<String>> classes) throws IOException {
    try (var files = Files.walk(root)) {
      for (var file : files.filter(each -> each.toString().endsWith(".class")).toList()) {
        var model = ClassFile.of().parse(file);
        var constants = new ArrayList<String>();
        for (var constant : model.constantPool()) {
          if (constant instanceof StringEntry text) {
            constants.add(text.stringValue());
          }
        }
        classes.put(model.thisClass().asInternalName().replace('/', '.'), constants);
      }
    }
  }

  private static List<String> variables(Map<String, List<String>> classes, Path checkout)
      throws IOException {
    var names = new ArrayList<String>();
    classes.entrySet().stream()
        .filter(each -> !CONSUMER.matcher(each.getKey()).matches())
        .flatMap(each -> each.getValue().stream())
        .filter(VARIABLE.asMatchPredicate())
        .forEach(name -> names.add(name.replace("\u0001", "")));
    try (var launch = Files.list(checkout.resolve("cli/src/main/launch"))) {
      for (var script : Stream.concat(Stream.of(checkout.resolve("skein")), launch).toList()) {
        SCRIPT_VARIABLE
            .matcher(Files.readString(script))
            .results()
            .forEach(use -> names.add(use.group(1)));
      }
    }
    return names;
  }

  /// The parameters of `OperationTable.of` differ between releases. No route is called.
  private static List<String> routes() throws ReflectiveOperationException {
    var table =
        Arrays.stream(OperationTable.class.getMethods())
            .filter(method -> method.getName().equals("of"))
            .findFirst()
            .orElseThrow();
    var arguments = Arrays.stream(table.getParameterTypes()).map(ProgramSurface::unused).toArray();
    return ((List<?>) table.invoke(null, arguments))
        .stream()
            .map(PathPattern.class::cast)
            .map(route -> route.method() + " /" + String.join("/", route.segments()))
            .map(route -> route.replaceAll("\\{\\w+", "{name"))
            .toList();
  }

  private static Object unused(Class<?> type) {
    if (type == ApiConfig.class) {
      return ApiConfig.of(Path.of("socket"), Path.of("state"), "");
    } else if (type == InstantSource.class) {
      return InstantSource.system();
    } else if (type == Channel.class) {
      return new Channel() {
        @Override
        public <Q, A> ClientCall<Q, A> newCall(MethodDescriptor<Q, A> method, CallOptions options) {
          throw new UnsupportedOperationException();
        }

        @Override
        public String authority() {
          return "";
        }
      };
    }
    if (!type.isInterface()) {
      return null;
    }
    return Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (_, _, _) -> null);
  }
}
