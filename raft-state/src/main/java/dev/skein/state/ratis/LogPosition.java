package dev.skein.state.ratis;

/// An entry's place in the Raft log.
///
/// @param term of the leader that wrote it; 1 or more
public record LogPosition(long term, long index) {}
