package dev.skein.api.endpoint.dashboard;

import static dev.skein.api.operation.AccessLevel.VIEW;
import static dev.skein.api.operation.Operation.operation;

import dev.skein.api.backend.ControlClient;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.Operation;
import dev.skein.proto.v1.CreateTokenRequest;
import dev.skein.proto.v1.DashboardLink;
import dev.skein.proto.v1.TokenKind;
import dev.skein.proto.v1.TokensGrpc;
import io.grpc.StatusException;
import java.util.List;

/// `/skein/v1/dashboard/link`: makes a link that logs one browser in.
public record DashboardEndpoints(ControlClient client, Page page) {
  /// Provides the URL at which a browser finds the page.
  @FunctionalInterface
  public interface Page {
    /// The API port's URL, unless there is none or the loopback address is asked for.
    String url(boolean onLoopback);
  }

  public List<Operation<?, ?>> operations() {
    return List.of(
        operation("POST /skein/v1/dashboard/link?user&loopback", "dashboard.link", VIEW)
            .answers(DashboardLink.class, this::link));
  }

  private DashboardLink link(ApiRequest<?> request) throws StatusException {
    var leader = client.call(TokensGrpc::newBlockingV2Stub);
    var url = page.url(request.flag("loopback"));
    var wanted =
        CreateTokenRequest.newBuilder()
            .setKind(TokenKind.TOKEN_KIND_LINK)
            .setUser(request.query("user", ""));
    var link = leader.create(wanted.build());
    request.answerAt(link.getIndex());
    return DashboardLink.newBuilder()
        .setUrl(url + "/#code=" + link.getToken())
        .setExpiresAt(link.getExpiresAt())
        .build();
  }
}
