package dev.skein.worker.agent;

import static dev.skein.proto.v1.TaskState.TASK_STATE_ASSIGNED;
import static dev.skein.proto.v1.TaskState.TASK_STATE_RUNNING;
import static dev.skein.proto.v1.TaskState.TASK_STATE_SHUTDOWN;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.file.ChecksummedFile;
import dev.skein.proto.v1.ManagerList;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.TaskCode;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.worker.agent.task.TaskStateMachine;
import dev.skein.worker.agent.task.TaskStateMachineTest;
import dev.skein.worker.agent.task.WorkerTask;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

final class FileJournalTest {

  private static final List<MeshService> MESH =
      List.of(MeshService.newBuilder().setServiceId("s1").build());
  private static final ManagerList MANAGERS =
      ManagerList.newBuilder().addAddrs("10.0.0.1:2377").addNodeIds("m1").build();

  @TempDir Path directory;

  private static WorkerTask task() {
    return TaskStateMachine.assigned(
            TaskStateMachineTest.task(TASK_STATE_ASSIGNED, TASK_STATE_RUNNING), Instant.EPOCH)
        .task();
  }

  private void write() throws IOException {
    try (var journal = FileJournal.open(directory)) {
      journal.saveTask(task());
      journal.saveMesh(MESH);
      journal.saveManagers(MANAGERS);
    }
  }

  private AgentJournal.Memory read() throws IOException {
    try (var journal = FileJournal.open(directory)) {
      return journal.read();
    }
  }

  @Test
  void anEmptyDirectoryRemembersNothing() throws Exception {
    assertThat(read()).isEqualTo(AgentJournal.Memory.EMPTY);
  }

  @Test
  void whatWasWrittenIsRemembered() throws Exception {
    write();

    var memory = read();

    assertThat(memory.mesh()).isEqualTo(MESH);
    assertThat(memory.managers()).isEqualTo(MANAGERS);
    assertThat(memory.tasks())
        .singleElement()
        .satisfies(known -> {
          assertThat(known.status()).isEqualTo(task().status());
          assertThat(known.spec()).isEqualTo(task().spec());
          assertThat(known.desired()).isEqualTo(TASK_STATE_RUNNING);
        });
  }

  @Test
  void aForgottenTaskIsNotRemembered() throws Exception {
    write();
    try (var journal = FileJournal.open(directory)) {
      journal.forgetTask("t1");
    }

    assertThat(read().tasks()).isEmpty();
  }

  @Test
  void everyDamageOfAFileSetsItAsideAndKeepsTheRest() throws Exception {
    write();
    var file = directory.resolve("t1.task");
    var whole = Files.readAllBytes(file);
    // Cut off anywhere, or any byte changed: it is noticed.
    for (var at = 0; at < whole.length; at++) {
      var cut = java.util.Arrays.copyOf(whole, at);
      var changed = whole.clone();
      changed[at] ^= 0x20;
      for (var damaged : List.of(cut, changed)) {
        Files.write(file, damaged);
        var memory = read();
        assertThat(memory.tasks()).as("byte %d", at).isEmpty();
        assertThat(memory.managers()).isEqualTo(MANAGERS);
        assertThat(file).doesNotExist();
        assertThat(directory.resolve("t1.task.corrupt")).hasBinaryContent(damaged);
      }
    }
  }

  @Test
  void whateverIsInThePlaceOfAFileIsSetAside() throws Exception {
    write();
    for (var name : List.of("t1.task", "mesh", "managers", "managers.new", "managers.corrupt")) {
      Files.deleteIfExists(directory.resolve(name));
      Files.createFile(Files.createDirectory(directory.resolve(name)).resolve("inside"));
    }
    assertThat(read()).isEqualTo(AgentJournal.Memory.EMPTY);

    write();

    assertThat(read().managers()).isEqualTo(MANAGERS);
    assertThat(read().tasks()).hasSize(1);
  }

  @Test
  void theJournalsOwnDirectoryIsMadeAnewWhenItIsNone() throws Exception {
    directory = directory.resolve("worker/journal");
    Files.writeString(directory.getParent(), "no directory");
    write();
    assertThat(read().managers()).isEqualTo(MANAGERS);

    try (var journal = FileJournal.open(directory)) {
      dev.skein.host.file.FileTree.delete(directory);
      journal.saveManagers(MANAGERS);
    }
    assertThat(read().managers()).isEqualTo(MANAGERS);
  }

  @Test
  void anOrderToStopIsSavedOnceTheDiskHasSpaceAgain() throws Exception {
    write();
    var full = new AtomicBoolean(true);
    var written = new CountDownLatch(1);
    FileJournal.Disk disk =
        (file, content, durable) -> {
          if (full.getAndSet(false)) {
            throw new IOException("No space left on device");
          }
          ChecksummedFile.write(file, content, durable);
          written.countDown();
        };
    try (var journal = FileJournal.open(directory, disk)) {
      journal.saveTask(task().withDesired(TASK_STATE_SHUTDOWN));
      assertThat(written.await(30, TimeUnit.SECONDS)).isTrue();
    }

    assertThat(read().tasks().getFirst().desired()).isEqualTo(TASK_STATE_SHUTDOWN);
  }

  @Test
  @Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  void aVersionThatReplacesAnUnwrittenDurableOneIsDurable() throws Exception {
    var attempts = new ArrayList<Boolean>();
    FileJournal.Disk full =
        (_, _, durable) -> {
          attempts.add(durable);
          throw new IOException("No space left on device");
        };
    try (var journal = FileJournal.open(directory, full)) {
      journal.saveMesh(List.of(MeshService.newBuilder().addRoutes(Route.newBuilder()).build()));
      journal.saveMesh(MESH);
    }

    assertThat(attempts).containsOnly(true);
  }

  @Test
  void aHalfWrittenReplacementIsIgnored() throws Exception {
    write();
    Files.writeString(directory.resolve("managers.new"), "half");

    assertThat(read().managers()).isEqualTo(MANAGERS);
  }

  @Test
  void theLastOfManyTablesIsRememberedWithItsRoutes() throws Exception {
    var service = MeshService.newBuilder().setServiceId("s1");
    try (var journal = FileJournal.open(directory)) {
      for (var i = 0; i < 5_000; i++) {
        service.addRoutes(Route.newBuilder().setHost("shop" + i + ".test").setTargetPort(80));
        journal.saveMesh(List.of(service.build()));
      }
    }

    assertThat(read().mesh()).containsExactly(service.build());
  }

  @Test
  void aTasksCodeIsKept() throws Exception {
    var coded = task().status().toBuilder().setErrCode(TaskCode.TASK_CODE_BAD_DISK).build();
    assertThat(savedAndRead(coded)).isEqualTo(coded);
  }

  @Test
  void anErrorThatWasSavedWithoutACodeGetsItsCode() throws Exception {
    var bare = task().status().toBuilder().setErr("the health check can't run: no shell").build();
    assertThat(savedAndRead(bare).getErrCode()).isEqualTo(TaskCode.TASK_CODE_UNCHECKED);
  }

  private TaskStatus savedAndRead(TaskStatus status) throws IOException {
    try (var journal = FileJournal.open(directory)) {
      journal.saveTask(WorkerTask.idle(task().assignment(), status, TASK_STATE_RUNNING));
    }
    return read().tasks().getFirst().status();
  }

  @Test
  void onlyThePortsFromALeaderOfTheFirstReleaseStayAtTheAdvertisedAddress() throws Exception {
    write();
    var current = read();
    assertThat(current.mesh().getFirst().getAdvertisedOnly()).isFalse();
    assertThat(current.tasks().getFirst().assignment().getAdvertisedOnly()).isFalse();

    try (var journal = FileJournal.open(directory)) {
      journal.saveManagers(MANAGERS.toBuilder().clearNodeIds().build());
    }
    var first = read();
    assertThat(first.mesh().getFirst().getAdvertisedOnly()).isTrue();
    assertThat(first.tasks().getFirst().assignment().getAdvertisedOnly()).isTrue();
  }
}
