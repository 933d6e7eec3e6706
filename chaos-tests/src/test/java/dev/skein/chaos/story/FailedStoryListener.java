package dev.skein.chaos.story;

import dev.skein.testing.DaemonLogs;
import java.io.IOException;
import java.io.UncheckedIOException;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;

/// Tells [DaemonLogs] whether anything in a test class has failed, including its set-up, its
/// tear-down and its nested stories. JUnit loads it as a service, so no story can forget it.
public final class FailedStoryListener implements TestExecutionListener {
  private volatile boolean failed;

  @Override
  public void executionStarted(TestIdentifier test) {
    if (isOuterClass(test)) {
      failed = false;
      DaemonLogs.beginStory();
    }
  }

  @Override
  public void executionFinished(TestIdentifier test, TestExecutionResult result) {
    if (result.getStatus() == TestExecutionResult.Status.FAILED) {
      failed = true;
      DaemonLogs.save();
    }
    if (isOuterClass(test)) {
      try {
        DaemonLogs.endStory(!failed);
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }

  private static boolean isOuterClass(TestIdentifier test) {
    return test.getUniqueIdObject().getLastSegment().getType().equals("class");
  }
}
