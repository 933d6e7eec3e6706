package dev.skein.state.ratis.server;

import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.ratis.util.Daemon;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The threads of one Ratis server. After a failed write, Ratis closes its log while they still use
/// it, and some of them throw. Those exceptions must not end the process once the member has failed
/// or is closing: its owner decides what happens next.
final class RatisThreads extends ThreadGroup {
  private static final Logger LOG = LoggerFactory.getLogger(RatisThreads.class);

  // Ratis' shared timer threads keep this group forever, so it must not refer to the member.
  private final AtomicBoolean ended;

  RatisThreads(String member, AtomicBoolean ended) {
    super(member);
    this.ended = ended;
  }

  @Override
  public void uncaughtException(Thread thread, Throwable cause) {
    // A thread of a shared pool is in this group too, if one of Ratis' threads has started it.
    if (thread instanceof Daemon && ended.get()) {
      LOG.warn("thread {} failed while its manager was stopping", thread.getName(), cause);
    } else {
      super.uncaughtException(thread, cause);
    }
  }
}
