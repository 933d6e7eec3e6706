package dev.skein.node.support;

import dev.skein.manager.ManagerNode;
import dev.skein.node.identity.NodeTls;
import dev.skein.worker.WorkerNode;
import org.jspecify.annotations.Nullable;

/// The parts of a node in a swarm, at one moment.
///
/// @param worker null while none runs
/// @param manager null while none runs
public record MemberSnapshot(
    NodeTls tls, @Nullable WorkerNode worker, @Nullable ManagerNode manager) {}
