package dev.skein.api;

import java.util.List;

/// A daemon that measures nothing.
final class FakeMonitor implements Monitor {
  @Override
  public String metrics() {
    return "";
  }

  @Override
  public List<Monitor.Check> liveness() {
    return List.of();
  }

  @Override
  public List<Monitor.Check> readiness() {
    return List.of();
  }
}
