package dev.skein.api.endpoint.swarm;

import com.google.gson.JsonObject;
import dev.skein.api.backend.ControlClient;
import dev.skein.api.json.ProtoJson;
import dev.skein.common.time.Times;
import dev.skein.model.cluster.RootCertificates;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.state.ratis.RaftConfig;
import io.grpc.Status;
import io.grpc.StatusException;
import java.io.ByteArrayInputStream;
import java.nio.charset.StandardCharsets;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.util.Base64;
import java.util.List;

/// The cluster as `GET /swarm` and `GET /info` show it.
final class SwarmView {
  private SwarmView() {}

  /// The cluster object.
  static Cluster read(ControlClient control) throws StatusException, InterruptedException {
    var clusters = control.list(ObjectKind.OBJECT_KIND_CLUSTER, List.of(), false);
    if (clusters.getObjectsCount() == 0) {
      throw Status.UNAVAILABLE
          .withDescription("the swarm is still being made: try again in a moment")
          .asException();
    }
    return clusters.getObjects(0).getCluster();
  }

  /// The cluster without its join tokens, which only `GET /swarm` shows.
  static JsonObject json(Cluster cluster) {
    var shown = cluster.toBuilder().clearJoinTokens();
    insertDefaults(shown);
    var json = ProtoJson.toJson(shown.build());
    // Docker's client counts the nodes that have this issuer.
    var goal =
        cluster.hasRootRotation() ? cluster.getRootRotation().getNext() : cluster.getRootCa();
    var tls = tlsInfo(goal.getCertificate());
    tls.addProperty("TrustRoot", RootCertificates.trusted(cluster));
    json.add("TLSInfo", tls);
    json.addProperty("RootRotationInProgress", cluster.hasRootRotation());
    return json;
  }

  /// Fills in the effective defaults: Docker's clients take an absent value for zero.
  private static void insertDefaults(Cluster.Builder cluster) {
    var defaults = cluster.build();
    var spec = cluster.getSpecBuilder();
    spec.getOrchestrationBuilder().setTaskHistoryRetentionLimit(Defaults.taskHistory(defaults));
    spec.getDispatcherBuilder().setHeartbeatPeriod(Times.proto(Defaults.heartbeatPeriod(defaults)));
    spec.getCaConfigBuilder()
        .setNodeCertExpiry(Times.proto(Defaults.nodeCertificateExpiry(defaults)));
    if (spec.getRaft().getSnapshotInterval() == 0) {
      spec.getRaftBuilder().setSnapshotInterval(RaftConfig.SNAPSHOT_ENTRIES);
    }
    if (cluster.getDefaultAddrPoolCount() == 0) {
      cluster
          .addDefaultAddrPool(Defaults.ADDRESS_POOL)
          .setSubnetSize(Defaults.SUBNET_SIZE)
          .setDataPathPort(Defaults.DATA_PATH_PORT);
    }
  }

  /// Root certificates, the issuer first, in Docker's format.
  static JsonObject tlsInfo(String trustRoot) {
    var json = new JsonObject();
    if (trustRoot.isEmpty()) {
      return json;
    }
    json.addProperty("TrustRoot", trustRoot);
    try {
      var pem = new ByteArrayInputStream(trustRoot.getBytes(StandardCharsets.US_ASCII));
      var certificate =
          (X509Certificate) CertificateFactory.getInstance("X.509").generateCertificate(pem);
      var base64 = Base64.getEncoder();
      json.addProperty(
          "CertIssuerSubject",
          base64.encodeToString(certificate.getSubjectX500Principal().getEncoded()));
      json.addProperty(
          "CertIssuerPublicKey", base64.encodeToString(certificate.getPublicKey().getEncoded()));
    } catch (CertificateException e) {
      // A node may report invalid data, and then has no issuer.
    }
    return json;
  }
}
