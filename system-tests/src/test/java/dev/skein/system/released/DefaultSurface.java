package dev.skein.system.released;

import com.google.protobuf.Message;
import java.lang.reflect.Modifier;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.regex.Pattern;

/// Lists the defaults of flags as the help states them, and the values that the program takes for
/// unset settings. It uses only reflection, so that it runs on the class path of every release.
public final class DefaultSurface {
  static final String FILE = "defaults.txt";

  private static final Pattern STATED = Pattern.compile("(?:\\(|; )(?:by )?default:? ([^)]+)");

  /// The classes that fill in unset settings. Their packages differ between releases.
  private static final Pattern SETTINGS =
      Pattern.compile("dev\\.skein\\.(model|state)\\.(.*\\.)?(Defaults|(Backup|Standby)Settings)");

  private final SortedSet<String> entries = new TreeSet<>();

  private DefaultSurface() {}

  /// Writes the defaults of the build on the class path: `DIRECTORY`.
  public static void main(String[] arguments) throws Exception {
    Files.write(Path.of(arguments[0], FILE), entries(ProgramSurface.classes().keySet()));
  }

  static SortedSet<String> entries(Collection<String> classes) throws ReflectiveOperationException {
    var surface = new DefaultSurface();
    var root = Class.forName("dev.skein.cli.command.CommandTree").getDeclaredMethod("root");
    root.setAccessible(true);
    surface.addCommand("skein", root.invoke(null));
    for (var name : classes) {
      if (SETTINGS.matcher(name).matches()) {
        surface.addSettings(Class.forName(name));
      } else if (name.matches("dev\\.skein\\.cli\\.\\w+\\.Program")) {
        var global = Class.forName(name).getDeclaredField("GLOBAL");
        global.setAccessible(true);
        surface.addFlags("skein", (List<?>) global.get(null));
      }
    }
    return surface.entries;
  }

  private void addCommand(String name, Object command) throws ReflectiveOperationException {
    if (command.getClass().getSimpleName().equals("Leaf")) {
      addFlags(name, (List<?>) get(command, "flags"));
      return;
    }
    for (var entry : (List<?>) get(command, "entries")) {
      addCommand(name + " " + get(entry, "name"), ((Supplier<?>) get(entry, "command")).get());
    }
  }

  private void addFlags(String command, List<?> flags) throws ReflectiveOperationException {
    for (var flag : flags) {
      var stated = STATED.matcher((String) get(flag, "description"));
      var value = stated.find() ? stated.group(1) : (String) get(flag, "fallback");
      if (!value.isEmpty()) {
        entries.add(command + " --" + get(flag, "name") + ": " + value);
      }
    }
  }

  /// Adds the class's constants, and what its methods answer for empty messages.
  private void addSettings(Class<?> type) throws ReflectiveOperationException {
    for (var field : type.getDeclaredFields()) {
      // Early releases kept the names of the runtimes among the defaults.
      var isName = field.getName().matches("(CONTAINER|PROCESS)_RUNTIME|PROCESS_IMAGE");
      if (!isName && Modifier.isStatic(field.getModifiers()) && isValue(field.getType())) {
        field.setAccessible(true);
        entries.add(type.getSimpleName() + "." + field.getName() + ": " + field.get(null));
      }
    }
    for (var method : type.getMethods()) {
      var parameters = List.of(method.getParameterTypes());
      if (Modifier.isStatic(method.getModifiers())
          && isValue(method.getReturnType())
          && parameters.stream().allMatch(Message.class::isAssignableFrom)) {
        var unset = new ArrayList<Object>();
        for (var parameter : parameters) {
          unset.add(parameter.getMethod("getDefaultInstance").invoke(null));
        }
        var value = method.invoke(null, unset.toArray());
        if (!"".equals(value)) {
          entries.add(type.getSimpleName() + "." + method.getName() + ": " + value);
        }
      }
    }
  }

  private static boolean isValue(Class<?> type) {
    return type.isEnum()
        || List.<Class<?>>of(int.class, long.class, String.class, Duration.class).contains(type);
  }

  private static Object get(Object owner, String name) throws ReflectiveOperationException {
    var method = owner.getClass().getDeclaredMethod(name);
    method.setAccessible(true);
    return method.invoke(owner);
  }
}
