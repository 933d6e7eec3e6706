package dev.skein.manager.member;

import dev.skein.manager.session.feed.ReportSanitizer;
import dev.skein.state.ratis.RaftMember;
import io.grpc.Status;
import io.grpc.StatusException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import org.jspecify.annotations.Nullable;

/// Parses and tries the addresses that a manager reports for itself.
final class RaftAddress {

  private static final int CONNECT_MS = 4_000;

  private RaftAddress() {}

  /// The member `id` at `address` (`host:port`, an IPv6 host in brackets).
  static RaftMember member(String id, String address) throws StatusException {
    try {
      var member = RaftMember.parse(id, address);
      var intake = new ReportSanitizer();
      if (!intake
          .line("host", member.host(), ReportSanitizer.HOSTNAME_CHARS)
          .equals(member.host())) {
        throw new IllegalArgumentException(intake.remarks());
      }
      return member;
    } catch (IllegalArgumentException e) {
      var intake = new ReportSanitizer();
      throw Status.INVALID_ARGUMENT
          .withDescription(
              "bad manager \"%s\" at \"%s\""
                  .formatted(
                      intake.line("id", id, RaftMember.ID_CHARACTERS_MAX),
                      intake.line("address", address, ReportSanitizer.HOSTNAME_CHARS)))
          .withCause(e)
          .asException();
    }
  }

  /// Why this manager can't connect to `member`; null if it can. Takes a few seconds at most.
  static @Nullable String problem(RaftMember member) {
    try (var socket = new Socket()) {
      socket.connect(new InetSocketAddress(member.host(), member.port()), CONNECT_MS);
      return null;
    } catch (IOException e) {
      return "the leader can't connect to %s (%s): open this port between the managers"
          .formatted(member.address(), e.getMessage());
    }
  }
}
