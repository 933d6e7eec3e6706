package dev.skein.manager.leader;

/// Work that only the leader does. One thread calls [#begin] when this manager becomes the leader
/// and [#end] when it stops leading, alternately. Both must return soon.
public interface LeaderRoutine {
  void begin();

  void end();
}
