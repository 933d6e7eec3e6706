package dev.skein.api.backend;

import static dev.skein.api.http.ApiException.unavailable;

import dev.skein.api.http.ApiException;
import dev.skein.api.http.ClientIdentity;
import dev.skein.api.http.RequestHead;
import dev.skein.model.review.Consent;
import dev.skein.proto.v1.ControlGrpc;
import dev.skein.proto.v1.ControlGrpc.ControlBlockingV2Stub;
import dev.skein.proto.v1.Filter;
import dev.skein.proto.v1.GetRequest;
import dev.skein.proto.v1.GetResponse;
import dev.skein.proto.v1.ImageRecordsGrpc;
import dev.skein.proto.v1.ListRequest;
import dev.skein.proto.v1.ListResponse;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.UpgradesGrpc;
import io.grpc.Channel;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.stub.AbstractStub;
import io.grpc.stub.MetadataUtils;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/// Calls the control API: only on a manager, and with a deadline except for streams. Blocks the
/// request's virtual thread. Thread-safe.
public final class ControlClient {
  private static final Duration RETRY_PAUSE = Duration.ofMillis(200);

  private final ControlBlockingV2Stub stub;
  private final LocalNode node;
  private final Duration timeout;

  public ControlClient(Channel control, LocalNode node, Duration timeout) {
    this.stub = ControlGrpc.newBlockingV2Stub(control);
    this.node = node;
    this.timeout = timeout;
  }

  /// For one call with a single answer.
  ///
  /// @throws ApiException 503, with advice, unless this node is a manager
  public ControlBlockingV2Stub call() {
    requireManager();
    return withConsent().withDeadlineAfter(timeout.toNanos(), TimeUnit.NANOSECONDS);
  }

  /// Passes the [Consent] of the present request on to the leader.
  private ControlBlockingV2Stub withConsent() {
    var consent = RequestHead.current().header(Consent.HEADER);
    if (consent.isEmpty()) {
      return stub;
    } else if (!consent.matches("[0-9a-z, -]{1,2000}")) {
      throw ApiException.badRequest(
          Consent.HEADER + " takes the ids or types of losses, or \"none\"");
    }
    var headers = new Metadata();
    headers.put(Consent.KEY, consent);
    return stub.withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers));
  }

  /// As [#call()], for another service of the leader.
  public <S extends AbstractStub<S>> S call(Function<Channel, S> service) {
    requireManager();
    return service
        .apply(withConsent().getChannel())
        .withDeadlineAfter(timeout.toNanos(), TimeUnit.NANOSECONDS);
  }

  /// For one call that lasts as long as the client listens.
  public ControlBlockingV2Stub stream() {
    requireManager();
    return stub;
  }

  /// Pauses before a broken stream is asked for again.
  ///
  /// @return false if another leader would not help, or if the client has gone
  public boolean awaitRetry(Status end) throws InterruptedException {
    return (end.getCode() == Status.Code.UNAVAILABLE || end.getCode() == Status.Code.CANCELLED)
        && !ClientIdentity.leavesWithin(RETRY_PAUSE);
  }

  /// As [#call()], for upgrades.
  public UpgradesGrpc.UpgradesBlockingV2Stub upgrades() {
    return call(UpgradesGrpc::newBlockingV2Stub);
  }

  /// As [#call()], for the records of images.
  public ImageRecordsGrpc.ImageRecordsBlockingV2Stub images() {
    return call(ImageRecordsGrpc::newBlockingV2Stub);
  }

  /// One object by its id, name or unique prefix.
  public GetResponse get(ObjectKind kind, String ref) throws StatusException {
    return call().get(GetRequest.newBuilder().setKind(kind).setRef(ref).build());
  }

  /// All matching objects of a kind, with their details, in one message.
  public ListResponse list(ObjectKind kind, List<Filter> filters, boolean withStatus)
      throws StatusException, InterruptedException {
    var request =
        ListRequest.newBuilder().setKind(kind).addAllFilters(filters).setWithStatus(withStatus);
    var pages = call().list(request.build());
    var all = ListResponse.newBuilder();
    for (var page = pages.read(); page != null; page = pages.read()) {
      all.mergeFrom(page);
    }
    return all.build();
  }

  /// Refuses with 503 and advice unless this node is a manager.
  public void requireManager() {
    var info = node.info();
    if (info.getControlAvailable()) {
      return;
    }
    throw unavailable(
        switch (info.getLocalNodeState()) {
          case LOCAL_NODE_STATE_ACTIVE ->
              "This node is not a swarm manager. Worker nodes can't be used to view or modify"
                  + " cluster state. Please run this command on a manager node or promote the"
                  + " current node to a manager.";
          case LOCAL_NODE_STATE_LOCKED ->
              "Swarm is encrypted and needs to be unlocked before it can be used. Please use"
                  + " \"skein swarm unlock\" to unlock it.";
          case LOCAL_NODE_STATE_PENDING ->
              "This node is joining or starting its part of a swarm: try again in a moment."
                  + (info.getError().isEmpty() ? "" : " Cause: " + info.getError() + ".");
          case LOCAL_NODE_STATE_ERROR ->
              "This node's part of the swarm failed: "
                  + info.getError()
                  + ". Fix it, or leave with \"skein swarm leave --force\" and join again.";
          case LOCAL_NODE_STATE_INACTIVE, UNRECOGNIZED ->
              "This node is not a swarm manager. Use \"skein swarm init\" or \"skein swarm join\""
                  + " to connect this node to swarm and try again.";
        });
  }
}
