package dev.skein.worker.local;

import dev.skein.overlay.NodeNetworks;
import dev.skein.proto.v1.DiagnoseRequest;
import dev.skein.proto.v1.Diagnosis;
import dev.skein.proto.v1.NetworkDoctorGrpc;
import io.grpc.stub.StreamObserver;

/// Checks this node's networks for `skein network doctor`.
public final class NetworkDoctorService extends NetworkDoctorGrpc.NetworkDoctorImplBase {

  private final NodeNetworks networks;

  /// A service for these networks.
  public NetworkDoctorService(NodeNetworks networks) {
    this.networks = networks;
  }

  @Override
  public void diagnose(DiagnoseRequest request, StreamObserver<Diagnosis> caller) {
    BlockingCalls.answer(caller, networks::diagnose);
  }
}
