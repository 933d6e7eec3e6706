package dev.skein.node.support;

import dev.skein.manager.ManagerNode;
import dev.skein.node.identity.NodeTls;
import dev.skein.worker.WorkerNode;
/// The parts of a node in a swarm, at one moment.
///
/// @param worker null while none runs
/// @param manager null while none runs
import org.jspecify.annotations.Nullable;

public record MemberParts(
    NodeTls tls, @Nullable WorkerNode worker, @Nullable ManagerNode manager) {}
