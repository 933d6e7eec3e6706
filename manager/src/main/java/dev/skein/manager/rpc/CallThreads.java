package dev.skein.manager.rpc;

import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.ServerCallExecutorSupplier;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.function.BiPredicate;
import org.jspecify.annotations.Nullable;

/// Chooses the thread of each call. A call that can't block stays on the network thread, which
/// saves several hand-overs. The server's own executor must be direct, so listeners of any call's
/// `Context` run on the network thread, too.
///
/// @param nonBlocking the methods that return at once
/// @param allowed whether the caller may use them: a refusal writes the audit log, which may block
/// @param blocking runs all other calls
public record CallThreads(
    Set<MethodDescriptor<?, ?>> nonBlocking,
    BiPredicate<ServerCall<?, ?>, Metadata> allowed,
    Executor blocking)
    implements ServerCallExecutorSupplier {
  @Override
  public <Q, R> @Nullable Executor getExecutor(ServerCall<Q, R> call, Metadata headers) {
    return nonBlocking.contains(call.getMethodDescriptor()) && allowed.test(call, headers)
        ? null
        : blocking;
  }
}
