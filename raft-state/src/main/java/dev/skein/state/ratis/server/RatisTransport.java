package dev.skein.state.ratis.server;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.grpc.GrpcFactory;
import org.apache.ratis.grpc.server.GrpcServices;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.rpc.RpcFactory;
import org.apache.ratis.rpc.RpcType;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppender;

/// Ratis' gRPC transport, with an [AlignedAppender] for each follower and a [FollowerGuard] for the
/// leader's requests. Ratis creates it by its name.
public final class RatisTransport implements RpcType {
  private static final String GUARD = FollowerGuard.class.getName();

  static void setGuard(Parameters parameters, FollowerGuard guard) {
    parameters.put(GUARD, guard, FollowerGuard.class);
  }

  @Override
  public String name() {
    return RatisTransport.class.getName();
  }

  @Override
  public RpcFactory newFactory(Parameters parameters) {
    FollowerGuard guard = parameters.getNonNull(GUARD, FollowerGuard.class);
    return new GrpcFactory(parameters) {
      @Override
      public LogAppender newLogAppender(
          RaftServer.Division server, LeaderState leader, FollowerInfo follower) {
        return new AlignedAppender(server, leader, follower);
      }

      @Override
      public GrpcServices newRaftServerRpc(RaftServer server) {
        return super.newRaftServerRpc(guarded(server, guard));
      }
    };
  }

  /// The server as its gRPC services see it: two of its methods go to the guard.
  private static RaftServer guarded(RaftServer server, FollowerGuard guard) {
    return (RaftServer)
        Proxy.newProxyInstance(
            RaftServer.class.getClassLoader(),
            new Class<?>[] {RaftServer.class},
            (_, method, arguments) -> {
              try {
                return switch (method.getName()) {
                  case "appendEntriesAsync" ->
                      guard.append((AppendEntriesRequestProto) arguments[0]);
                  case "installSnapshot" ->
                      guard.installSnapshot((InstallSnapshotRequestProto) arguments[0]);
                  default -> method.invoke(server, arguments);
                };
              } catch (InvocationTargetException e) {
                throw e.getTargetException();
              }
            });
  }
}
