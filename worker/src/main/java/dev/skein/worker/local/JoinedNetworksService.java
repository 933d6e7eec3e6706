package dev.skein.worker.local;

import dev.skein.overlay.NodeNetworks;
import dev.skein.proto.v1.JoinedNetworksGrpc;
import dev.skein.proto.v1.JoinedNetworksRequest;
import dev.skein.proto.v1.NetworkUpdate;
import io.grpc.stub.StreamObserver;

/// Tells the node's HTTP API which overlay networks the node has joined. Thread-safe.
public final class JoinedNetworksService extends JoinedNetworksGrpc.JoinedNetworksImplBase {
  private final NodeNetworks networks;

  public JoinedNetworksService(NodeNetworks networks) {
    this.networks = networks;
  }

  @Override
  public void list(JoinedNetworksRequest request, StreamObserver<NetworkUpdate> caller) {
    BlockingCalls.answer(caller, () -> networks.table().whole());
  }
}
