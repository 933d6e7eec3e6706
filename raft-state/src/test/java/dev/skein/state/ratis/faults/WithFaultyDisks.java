package dev.skein.state.ratis.faults;

import java.io.IOException;
import java.io.InputStream;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassTransform;
import java.lang.classfile.CodeBuilder;
import java.lang.classfile.CodeElement;
import java.lang.classfile.instruction.InvokeInstruction;
import java.lang.constant.ClassDesc;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.nio.charset.StandardCharsets;
import java.util.regex.Pattern;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.InvocationInterceptor;
import org.junit.jupiter.api.extension.ReflectiveInvocationContext;

/// Runs each test with a copy of Skein's and Ratis' classes, in which the calls of
/// `FileChannel.open` and `FileChannel.force` go to [Disk]. Nothing else differs, and no native
/// code is needed. A test's parameters must have types of the JDK.
final class WithFaultyDisks implements InvocationInterceptor {
  private static final ClassLoader LOADER = new Loader();

  @Override
  public void interceptTestMethod(
      Invocation<Void> invocation, ReflectiveInvocationContext<Method> test, ExtensionContext any)
      throws Throwable {
    invocation.skip();
    Thread thread = Thread.currentThread();
    ClassLoader before = thread.getContextClassLoader();
    thread.setContextClassLoader(LOADER);
    try {
      Class<?> type = LOADER.loadClass(test.getTargetClass().getName());
      var constructor = type.getDeclaredConstructor();
      Method method =
          type.getDeclaredMethod(
              test.getExecutable().getName(), test.getExecutable().getParameterTypes());
      constructor.setAccessible(true);
      method.setAccessible(true);
      method.invoke(constructor.newInstance(), test.getArguments().toArray());
    } catch (InvocationTargetException e) {
      throw e.getTargetException();
    } finally {
      thread.setContextClassLoader(before);
    }
  }

  @Override
  public void interceptTestTemplateMethod(
      Invocation<Void> invocation, ReflectiveInvocationContext<Method> test, ExtensionContext any)
      throws Throwable {
    interceptTestMethod(invocation, test, any);
  }

  private static final class Loader extends ClassLoader {
    private static final Pattern COPIED =
        Pattern.compile("dev\\.skein\\.|org\\.apache\\.ratis\\.(?!thirdparty\\.|proto\\.)");
    private static final String CHANNEL = "java/nio/channels/FileChannel";
    private static final String DISK = Loader.class.getPackageName() + ".Disk";

    static {
      registerAsParallelCapable();
    }

    Loader() {
      super(WithFaultyDisks.class.getClassLoader());
    }

    @Override
    protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
      if (!COPIED.matcher(name).lookingAt()) {
        return super.loadClass(name, resolve);
      }
      synchronized (getClassLoadingLock(name)) {
        Class<?> loaded = findLoadedClass(name);
        return loaded == null ? findClass(name) : loaded;
      }
    }

    @Override
    protected Class<?> findClass(String name) throws ClassNotFoundException {
      try (InputStream in = getResourceAsStream(name.replace('.', '/') + ".class")) {
        if (in == null) {
          throw new ClassNotFoundException(name);
        }
        byte[] bytes = in.readAllBytes();
        if (!name.equals(DISK)
            && new String(bytes, StandardCharsets.ISO_8859_1).contains(CHANNEL)) {
          ClassFile files = ClassFile.of();
          bytes =
              files.transformClass(
                  files.parse(bytes), ClassTransform.transformingMethodBodies(Loader::redirect));
        }
        return defineClass(name, bytes, 0, bytes.length);
      } catch (IOException e) {
        throw new ClassNotFoundException(name, e);
      }
    }

    private static void redirect(CodeBuilder code, CodeElement element) {
      if (element instanceof InvokeInstruction call && call.owner().name().equalsString(CHANNEL)) {
        if (call.name().equalsString("open")) {
          code.invokestatic(ClassDesc.of(DISK), "open", call.typeSymbol());
          return;
        }
        if (call.name().equalsString("force")) {
          var type = call.typeSymbol().insertParameterTypes(0, call.owner().asSymbol());
          code.invokestatic(ClassDesc.of(DISK), "force", type);
          return;
        }
      }
      code.with(element);
    }
  }
}
