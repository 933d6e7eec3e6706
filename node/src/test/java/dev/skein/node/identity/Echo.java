package dev.skein.node.identity;

import dev.skein.manager.rpc.auth.Caller;
import dev.skein.proto.v1.CertificateAuthorityGrpc;
import dev.skein.proto.v1.GetRootCertificateRequest;
import dev.skein.proto.v1.GetRootCertificateResponse;
import dev.skein.proto.v1.IssueCertificateRequest;
import dev.skein.proto.v1.IssueCertificateResponse;
import io.grpc.Channel;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.util.concurrent.TimeUnit;

/// Tells a caller who it is.
final class Echo extends CertificateAuthorityGrpc.CertificateAuthorityImplBase {

  /// The answer: node id and role.
  static String call(Channel channel) {
    return ask(CertificateAuthorityGrpc.newBlockingStub(channel));
  }

  /// As [#call], but connects again if that fails: the first handshake of a busy machine may take
  /// longer than the server allows.
  static String callPatiently(Channel channel) {
    return ask(CertificateAuthorityGrpc.newBlockingStub(channel).withWaitForReady());
  }

  private static String ask(CertificateAuthorityGrpc.CertificateAuthorityBlockingStub server) {
    return server
        .withDeadlineAfter(60, TimeUnit.SECONDS)
        .getRootCertificate(GetRootCertificateRequest.getDefaultInstance())
        .getCertificate();
  }

  @Override
  public void issueCertificate(
      IssueCertificateRequest request, StreamObserver<IssueCertificateResponse> observer) {
    var caller = Caller.current();
    observer.onError(
        Status.ABORTED
            .withDescription(caller.nodeId() + " asks, valid until " + caller.outOfDate())
            .asException());
  }

  @Override
  public void getRootCertificate(
      GetRootCertificateRequest request, StreamObserver<GetRootCertificateResponse> observer) {
    var caller = Caller.current();
    observer.onNext(
        GetRootCertificateResponse.newBuilder()
            .setCertificate(caller.nodeId() + " " + caller.role())
            .build());
    observer.onCompleted();
  }
}
