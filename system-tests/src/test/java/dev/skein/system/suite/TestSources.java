package dev.skein.system.suite;

import com.sun.source.tree.AnnotationTree;
import com.sun.source.tree.AssignmentTree;
import com.sun.source.tree.ClassTree;
import com.sun.source.tree.ExpressionTree;
import com.sun.source.tree.LiteralTree;
import com.sun.source.tree.MethodTree;
import com.sun.source.tree.ModifiersTree;
import com.sun.source.tree.NewArrayTree;
import com.sun.source.util.JavacTask;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import javax.lang.model.element.Modifier;
import javax.tools.ToolProvider;

/// The tests of several modules, read from their sources, because no class path has them all.
final class TestSources {
  private static final Set<String> TEST_ANNOTATIONS =
      Set.of("Test", "ParameterizedTest", "RepeatedTest", "TestFactory", "Property", "Example");

  /// One use of `@ReleaseOnly`, on the class or method `place`.
  record Exclusion(String place, List<String> cheaper, List<String> gateRows) {}

  private final List<ClassTree> topLevel = new ArrayList<>();

  TestSources(List<Path> files) throws IOException {
    var compiler = ToolProvider.getSystemJavaCompiler();
    try (var manager = compiler.getStandardFileManager(null, null, null)) {
      var sources = manager.getJavaFileObjectsFromPaths(files);
      var task = (JavacTask) compiler.getTask(null, manager, null, null, null, sources);
      for (var unit : task.parse()) {
        only(ClassTree.class, unit.getTypeDecls()).forEach(topLevel::add);
      }
    }
  }

  /// Returns the Java files of all modules' tests.
  static List<Path> files(Path checkout) throws IOException {
    var found = new ArrayList<Path>();
    try (var modules = Files.list(checkout)) {
      for (var root :
          modules
              .map(module -> module.resolve("src/test/java"))
              .filter(Files::isDirectory)
              .toList()) {
        try (var files = Files.walk(root)) {
          files.filter(file -> file.toString().endsWith(".java")).forEach(found::add);
        }
      }
    }
    return found;
  }

  /// Returns every use of `@ReleaseOnly`.
  List<Exclusion> exclusions() {
    return topLevel.stream().flatMap(TestSources::exclusions).toList();
  }

  private static Stream<Exclusion> exclusions(ClassTree type) {
    var name = type.getSimpleName().toString();
    return Stream.of(
            exclusions(name, type.getModifiers()),
            only(MethodTree.class, type.getMembers())
                .flatMap(
                    method -> exclusions(name + "#" + method.getName(), method.getModifiers())),
            only(ClassTree.class, type.getMembers()).flatMap(TestSources::exclusions))
        .flatMap(each -> each);
  }

  private static Stream<Exclusion> exclusions(String place, ModifiersTree modifiers) {
    return annotations(modifiers, Set.of("ReleaseOnly"))
        .map(found -> new Exclusion(place, strings(found, "cheaper"), strings(found, "gateRows")));
  }

  private static List<String> strings(AnnotationTree annotation, String attribute) {
    return only(AssignmentTree.class, annotation.getArguments())
        .filter(assignment -> assignment.getVariable().toString().equals(attribute))
        .flatMap(assignment -> strings(assignment.getExpression()))
        .toList();
  }

  private static Stream<String> strings(ExpressionTree value) {
    return switch (value) {
      case NewArrayTree array -> array.getInitializers().stream().flatMap(TestSources::strings);
      case LiteralTree literal -> Stream.of(literal.getValue().toString());
      default -> throw new IllegalArgumentException("@ReleaseOnly takes literals, not " + value);
    };
  }

  /// Returns whether CI runs `SomeTest#method`, or any method of `SomeTest`.
  boolean runsInCi(String reference) {
    var words = reference.split("#", 2);
    return topLevel.stream()
        .filter(type -> type.getSimpleName().contentEquals(words[0]) && runsInCi(type))
        .flatMap(this::methods)
        .filter(method -> words.length == 1 || method.getName().contentEquals(words[1]))
        .map(MethodTree::getModifiers)
        .anyMatch(modifiers -> has(modifiers, TEST_ANNOTATIONS) && isEnabled(modifiers));
  }

  /// Surefire finds a class by its name. An abstract story runs through a nested subclass.
  private boolean runsInCi(ClassTree type) {
    var name = type.getSimpleName().toString();
    if (!isEnabled(type.getModifiers())) {
      return false;
    }
    if (!type.getModifiers().getFlags().contains(Modifier.ABSTRACT)) {
      return name.endsWith("Test");
    }
    return topLevel.stream()
        .filter(outer ->
            only(ClassTree.class, outer.getMembers()).anyMatch(nested -> runsStory(nested, name)))
        .anyMatch(this::runsInCi);
  }

  private static boolean runsStory(ClassTree nested, String story) {
    return String.valueOf(nested.getExtendsClause()).equals(story)
        && has(nested.getModifiers(), Set.of("Nested"))
        && isEnabled(nested.getModifiers());
  }

  /// Returns the methods of a class and of its superclasses.
  private Stream<MethodTree> methods(ClassTree type) {
    var parent = String.valueOf(type.getExtendsClause());
    return Stream.concat(
        only(MethodTree.class, type.getMembers()),
        topLevel.stream()
            .filter(each -> each.getSimpleName().contentEquals(parent))
            .flatMap(this::methods));
  }

  private static boolean isEnabled(ModifiersTree modifiers) {
    return !has(modifiers, Set.of("ReleaseOnly", "Disabled"));
  }

  private static boolean has(ModifiersTree modifiers, Set<String> names) {
    return annotations(modifiers, names).findAny().isPresent();
  }

  private static Stream<? extends AnnotationTree> annotations(
      ModifiersTree modifiers, Set<String> names) {
    return modifiers.getAnnotations().stream()
        .filter(
            each -> names.contains(each.getAnnotationType().toString().replaceFirst(".*\\.", "")));
  }

  private static <T> Stream<T> only(Class<T> kind, List<?> trees) {
    return trees.stream().filter(kind::isInstance).map(kind::cast);
  }
}
