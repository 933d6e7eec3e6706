package dev.skein.model.cluster;

import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.RootCa;

/// The root certificates of a cluster: one, or two during a rotation.
public final class RootCertificates {
  private RootCertificates() {}

  /// The root that signs new certificates.
  public static RootCa issuer(Cluster cluster) {
    return cluster.getRootRotation().getIssuing()
        ? cluster.getRootRotation().getNext()
        : cluster.getRootCa();
  }

  /// The certificates that nodes must trust, PEM, the issuer first. Each step of a rotation has
  /// another text.
  public static String trusted(Cluster cluster) {
    var present = cluster.getRootCa().getCertificate();
    var next = cluster.getRootRotation().getNext().getCertificate();
    return cluster.getRootRotation().getIssuing() ? next + present : present + next;
  }
}
