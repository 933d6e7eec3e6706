package dev.skein.cli.train;

import java.io.IOException;
import java.lang.classfile.ClassFile;
import java.lang.classfile.constantpool.ClassEntry;
import java.lang.classfile.constantpool.InvokeDynamicEntry;
import java.lang.classfile.constantpool.MethodHandleEntry;
import java.lang.classfile.constantpool.MethodTypeEntry;
import java.lang.invoke.MethodHandleInfo;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.zip.ZipFile;

/// Prints a list for `-XX:SharedClassListFile` of code that no training run can reach, because it
/// needs root or containerd: some classes, their lambdas, and the classes that they name.
///
/// Arguments: a regular expression for the beginnings of the classes' files, and the jars.
public final class ListClasses {
  private final TreeSet<String> present = new TreeSet<>();
  private final TreeSet<String> classes = new TreeSet<>();
  private final List<String> lambdas = new ArrayList<>();

  private ListClasses() {}

  /// Prints the list.
  public static void main(String[] args) throws IOException {
    var list = new ListClasses();
    for (var jar : List.of(args).subList(1, args.length)) {
      list.read(jar, Pattern.compile(args[0]));
    }
    for (var name : List.copyOf(list.classes)) {
      // Its nested classes, such as a message's builder and parser.
      list.classes.addAll(list.present.subSet(name + "$", name + "%"));
    }
    list.classes.forEach(IO::println);
    list.lambdas.forEach(IO::println);
  }

  private void read(String file, Pattern wanted) throws IOException {
    try (var jar = new ZipFile(file)) {
      for (var entry : jar.stream().filter(each -> each.getName().endsWith(".class")).toList()) {
        var name = entry.getName().replace(".class", "");
        present.add(name);
        if (wanted.matcher(name).lookingAt()) {
          add(name, jar.getInputStream(entry).readAllBytes());
        }
      }
    }
  }

  private void add(String name, byte[] code) {
    for (var constant : ClassFile.of().parse(code).constantPool()) {
      if (constant instanceof ClassEntry named && !named.asSymbol().isArray()) {
        classes.add(named.asInternalName());
      } else if (constant instanceof InvokeDynamicEntry call) {
        addLambda(name, call);
      }
    }
  }

  /// The other dynamic calls, such as those that join strings, have other arguments.
  private void addLambda(String caller, InvokeDynamicEntry call) {
    var arguments = call.bootstrap().arguments();
    if (arguments.size() == 3
        && arguments.get(0) instanceof MethodTypeEntry erased
        && arguments.get(1) instanceof MethodHandleEntry body
        && arguments.get(2) instanceof MethodTypeEntry type) {
      lambdas.add(
          "@lambda-proxy %s %s %s %s REF_%s %s %s %s %s"
              .formatted(
                  caller,
                  call.name(),
                  call.type(),
                  erased.descriptor(),
                  MethodHandleInfo.referenceKindToString(body.kind()),
                  body.reference().owner().name(),
                  body.reference().name(),
                  body.reference().type(),
                  type.descriptor()));
    }
  }
}
