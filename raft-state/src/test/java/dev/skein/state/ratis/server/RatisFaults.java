package dev.skein.state.ratis.server;

import java.io.IOException;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.util.AwaitToRun;
import org.apache.ratis.util.Daemon;
import org.apache.ratis.util.DataQueue;
import org.apache.ratis.util.ProtoUtils;

/// Puts a real Ratis server into states that otherwise only rare races produce.
final class RatisFaults {
  private RatisFaults() {}

  /// The header of a request from `sender` to `receiver`.
  static RaftRpcRequestProto.Builder header(String sender, RaftServer.Division receiver) {
    return RaftRpcRequestProto.newBuilder()
        .setRequestorId(RaftPeerId.valueOf(sender).toByteString())
        .setReplyId(receiver.getId().toByteString())
        .setRaftGroupId(ProtoUtils.toRaftGroupIdProtoBuilder(receiver.getMemberId().getGroupId()));
  }

  static List<LogAppender> appenders(RaftServer.Division leader, String follower) {
    Iterable<LogAppender> all = read(leaderState(leader), "senders");
    List<LogAppender> found = new ArrayList<>();
    all.forEach(found::add);
    found.removeIf(appender -> !appender.getFollowerId().toString().equals(follower));
    return found;
  }

  /// Makes an idle appender fail an assertion when it sends its next entry.
  static void breakAppender(RaftServer.Division leader, String follower) throws IOException {
    DataQueue<RaftLog.EntryWithData> buffer =
        read(appenders(leader, follower).getFirst(), "buffer");
    var _ = buffer.offer(leader.getRaftLog().getEntryWithData(0));
  }

  /// Removes an appender, as a failed addition of a member does after that appender's restart.
  static LogAppender removeAppender(RaftServer.Division leader, String follower) throws Exception {
    LogAppender appender = appenders(leader, follower).getFirst();
    Object state = leaderState(leader);
    Method remove = state.getClass().getDeclaredMethod("stopAndRemoveSenders", Collection.class);
    remove.setAccessible(true);
    remove.invoke(state, List.of(appender));
    var _ = appender.stopAsync().get(60, TimeUnit.SECONDS);
    return appender;
  }

  /// Replaces the thread that evicts log segments.
  ///
  /// @return completes when that thread is stopped, with whether the log's lock is held then. If it
  ///   is, an eviction in progress would deadlock
  static CompletableFuture<Boolean> watchEviction(RaftServer.Division member) {
    AwaitToRun eviction = read(member.getRaftLog(), "cacheEviction");
    ReentrantReadWriteLock lock = read(member.getRaftLog(), "lock");
    AtomicReference<Daemon> thread = read(eviction, "daemon");
    CompletableFuture<Boolean> isLocked = new CompletableFuture<>();
    Runnable watch =
        () -> {
          try {
            var _ = new CountDownLatch(1).await(60, TimeUnit.SECONDS);
          } catch (InterruptedException stopped) {
            isLocked.complete(lock.isWriteLocked());
          }
        };
    Daemon watcher = Daemon.newBuilder().setName("eviction").setRunnable(watch).build();
    eviction.close();
    watcher.start();
    thread.set(watcher);
    return isLocked;
  }

  private static Object leaderState(RaftServer.Division leader) {
    AtomicReference<?> state = read(read(leader, "role"), "leaderState");
    return Objects.requireNonNull(state.get(), "the member leads");
  }

  @SuppressWarnings({"unchecked", "TypeParameterUnusedInFormals"}) // The caller knows the type.
  static <T> T read(Object owner, String name) {
    try {
      return (T) field(owner.getClass(), name).get(owner);
    } catch (IllegalAccessException e) {
      throw new LinkageError("cannot read " + name, e);
    }
  }

  static Field field(Class<?> type, String name) {
    try {
      Field field = type.getDeclaredField(name);
      field.setAccessible(true);
      return field;
    } catch (NoSuchFieldException e) {
      return field(Objects.requireNonNull(type.getSuperclass(), "Ratis lacks " + name), name);
    }
  }
}
