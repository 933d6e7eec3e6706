package dev.skein.chaos.gate;

/// The two databases of a [DatabaseReplica].
enum SqlEngine {
  POSTGRES(7001),
  SQLITE(7002);

  private final int port;

  SqlEngine(int port) {
    this.port = port;
  }

  /// The port of its node on which it takes a [SqlSession].
  int port() {
    return port;
  }
}
