package dev.skein.state.ratis;

import java.util.function.LongSupplier;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.grpc.GrpcFactory;
import org.apache.ratis.rpc.RpcFactory;
import org.apache.ratis.rpc.RpcType;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppender;

/// Ratis' gRPC transport with [PacedAppender]s; the same on the wire. Ratis creates it by its name.
final class PacedGrpc implements RpcType {
  /// The parameter with the monotonic clock, in nanoseconds.
  static final String CLOCK = "skein.clock";

  @Override
  public String name() {
    return PacedGrpc.class.getName();
  }

  @Override
  public RpcFactory newFactory(Parameters parameters) {
    LongSupplier nanoTime = parameters.getNonNull(CLOCK, LongSupplier.class);
    FastestQuorum<PacedAppender> quorum = new FastestQuorum<>();
    return new GrpcFactory(parameters) {
      @Override
      public LogAppender newLogAppender(
          RaftServer.Division server, LeaderState leader, FollowerInfo follower) {
        return new PacedAppender(server, leader, follower, quorum, nanoTime);
      }
    };
  }
}
