package dev.skein.api.endpoint.dashboard;

import static dev.skein.api.operation.AccessLevel.ADMIN;
import static dev.skein.api.operation.AccessLevel.VIEW;
import static dev.skein.api.operation.Operation.operation;

import dev.skein.api.access.LeaderlessLogins;
import dev.skein.api.backend.ControlClient;
import dev.skein.api.backend.DaemonMonitor;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.Operation;
import dev.skein.model.access.Principals;
import dev.skein.proto.v1.CreateTokenRequest;
import dev.skein.proto.v1.DashboardLink;
import dev.skein.proto.v1.LastKnown;
import dev.skein.proto.v1.TokenKind;
import dev.skein.proto.v1.TokensGrpc;
import io.grpc.StatusException;
import java.util.List;

/// Makes a link that logs one browser in, and tells what this manager knows without a leader.
public record DashboardEndpoints(
    ControlClient client, DaemonMonitor monitor, Page page, LeaderlessLogins leaderless) {
  /// Provides the URL at which a browser finds the page.
  @FunctionalInterface
  public interface Page {
    /// The API port's URL, unless there is none or the loopback address is asked for.
    String url(boolean onLoopback);
  }

  public List<Operation<?, ?>> operations() {
    return List.of(
        operation("POST /skein/v1/dashboard/link?user&loopback", "dashboard.link", VIEW)
            .answers(DashboardLink.class, this::link),
        operation("GET /skein/v1/views/last-known", "view.last-known", ADMIN)
            .answers(LastKnown.class, _ -> lastKnown()));
  }

  private LastKnown lastKnown() throws StatusException {
    client.requireManager();
    return monitor.lastKnown();
  }

  private DashboardLink link(ApiRequest<?> request) throws StatusException {
    var leader = client.call(TokensGrpc::newBlockingV2Stub);
    var user = request.query("user", "");
    var caller = Principals.CURRENT.get();
    // Only this daemon knows such a link, so it must not lead to a route.
    var isLocal =
        leaderless.isLeaderless()
            && user.isEmpty()
            && caller.getTokenId().isEmpty()
            && ADMIN.isGranted();
    var url = page.url(isLocal || request.flag("loopback"));
    var wanted = CreateTokenRequest.newBuilder().setKind(TokenKind.TOKEN_KIND_LINK).setUser(user);
    var link =
        isLocal
            ? leaderless.create(caller.getUser(), TokenKind.TOKEN_KIND_LINK)
            : leader.create(wanted.build());
    request.answerAt(link.getIndex());
    return DashboardLink.newBuilder()
        .setUrl(url + "/#code=" + link.getToken())
        .setExpiresAt(link.getExpiresAt())
        .build();
  }
}
