package dev.skein.manager.duty;

/// Work that only the leader does. One thread calls [#begin] when this manager becomes the leader
/// and [#end] when it stops leading, alternately. Both must return soon.
public interface LeaderDuty {
  void begin();

  void end();
}
