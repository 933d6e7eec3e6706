package dev.skein.manager.leader;

import dev.skein.model.access.AuditLog;
import dev.skein.state.ratis.RaftConfig;
import io.grpc.ChannelCredentials;
import io.grpc.ServerCredentials;
import io.grpc.ServerInterceptor;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.InstantSource;
import java.util.function.LongSupplier;

/// A manager's settings and dependencies.
///
/// @param nodeId this node's id
/// @param listen address of the server for other nodes
/// @param connectionsMax maximum concurrent connections to that server
/// @param raft settings of this member of the Raft group
/// @param usage the directory for the history of usage
/// @param alerts the directory for what this manager has told the channels of a lost quorum
/// @param server TLS credentials for incoming connections; clients may have no certificate
/// @param rootCheck refuses calls on connections whose certificate is not trusted any more
/// @param client TLS credentials for connections to other managers
/// @param clock timestamps for stored objects
/// @param steadyClock never jumps; measures how long a node has been silent
public record ManagerConfig(
    String nodeId,
    InetSocketAddress listen,
    int connectionsMax,
    RaftConfig raft,
    Path usage,
    Path alerts,
    ServerCredentials server,
    ServerInterceptor rootCheck,
    ChannelCredentials client,
    AuditLog audit,
    InstantSource clock,
    InstantSource steadyClock,
    LongSupplier nanoTime,
    SecureRandom random) {}
