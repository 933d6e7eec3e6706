package dev.skein.node.support;

import com.google.protobuf.Empty;
import dev.skein.common.time.Times;
import dev.skein.manager.rpc.ManagerChannels;
import dev.skein.model.node.ClockSkew;
import dev.skein.node.identity.NodeTls;
import dev.skein.proto.v1.CheckupGrpc;
import dev.skein.proto.v1.Pong;
import dev.skein.state.ratis.RaftMember;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.time.InstantSource;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// What a node learns by calling one manager.
///
/// @param address `host:port`
/// @param pong null without an answer
/// @param ahead how far this node's clock is surely ahead of the manager's; negative if behind
/// @param problem why there is no answer; empty with one
record ManagerProbe(String address, @Nullable Pong pong, Duration ahead, String problem) {
  private static final int SECONDS = 5;

  /// Calls on a new connection: a firewall may let only established ones pass. Blocks.
  static ManagerProbe of(String address, NodeTls tls, InstantSource clock) {
    try (var channels = new ManagerChannels(tls.channelCredentials())) {
      var manager =
          CheckupGrpc.newBlockingStub(channels.to(address))
              .withDeadlineAfter(SECONDS, TimeUnit.SECONDS);
      // The first call includes the handshake, which would blur the time.
      var _ = manager.ping(Empty.getDefaultInstance());
      var before = clock.instant();
      var pong = manager.ping(Empty.getDefaultInstance());
      return new ManagerProbe(
          address,
          pong,
          ClockSkew.ahead(before, Times.instant(pong.getTime()), clock.instant()),
          "");
    } catch (StatusRuntimeException e) {
      return new ManagerProbe(address, null, Duration.ZERO, Findings.reason(e));
    }
  }

  /// Why a manager's Raft port takes no connection; empty if it does. Blocks.
  static String connect(RaftMember member) {
    try (var socket = new Socket()) {
      socket.connect(new InetSocketAddress(member.host(), member.port()), SECONDS * 1000);
      return "";
    } catch (IOException e) {
      return Findings.reason(e);
    }
  }
}
