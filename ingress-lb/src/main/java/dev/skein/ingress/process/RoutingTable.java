package dev.skein.ingress.process;

import dev.skein.proto.v1.PasswordFile;
import dev.skein.proto.v1.RoutingConfig;
import dev.skein.proto.v1.RoutingUpdate;
import dev.skein.proto.v1.ServedCertificate;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The sum of all routing updates, for a proxy that has had none. Not thread-safe.
final class RoutingTable {
  private final Map<String, ServedCertificate> certificates = new HashMap<>();
  private final Map<String, PasswordFile> passwordFiles = new HashMap<>();
  private @Nullable RoutingConfig config;

  void apply(RoutingUpdate update) {
    if (update.getComplete()) {
      certificates.clear();
      passwordFiles.clear();
    }
    if (update.getComplete() || (config != null && update.hasConfig())) {
      config = update.getConfig();
    }
    update.getRemovedCertificatesList().forEach(certificates::remove);
    update.getCertificatesList().forEach(each -> certificates.put(each.getName(), each));
    update.getRemovedPasswordFilesList().forEach(passwordFiles::remove);
    update.getPasswordFilesList().forEach(each -> passwordFiles.put(each.getName(), each));
  }

  /// Null before the first complete update.
  @Nullable RoutingConfig config() {
    return config;
  }

  /// Before the first complete update, one that changes nothing.
  RoutingUpdate whole() {
    return config == null
        ? RoutingUpdate.getDefaultInstance()
        : RoutingUpdate.newBuilder()
            .setComplete(true)
            .setConfig(config)
            .addAllCertificates(certificates.values())
            .addAllPasswordFiles(passwordFiles.values())
            .build();
  }
}
