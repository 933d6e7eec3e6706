package dev.skein.worker.image.registry;

import java.net.URI;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;

/// A server that has a registry's images: the registry itself, or a mirror.
///
/// @param api such as `https://registry.example/v2`
/// @param mirror whether it is somebody else's, and must not see the registry's login
/// @param capabilities `pull` if it serves by digest, `resolve` if it is trusted with tags
/// @param headers added to each request
/// @param tls null for the JDK's authorities and no certificate of our own
/// @param verified whether its certificate must bear its name
record RegistryHost(
    URI api,
    boolean mirror,
    List<String> capabilities,
    Map<String, String> headers,
    @Nullable SSLContext tls,
    boolean verified) {

  /// A new map with the headers for an address. They may hold a login, so other servers get none.
  Map<String, String> headersFor(URI address) {
    var all = new TreeMap<String, String>(String.CASE_INSENSITIVE_ORDER);
    if (RegistryResponse.isSameServer(api, address)) {
      all.putAll(headers);
    }
    return all;
  }
}
