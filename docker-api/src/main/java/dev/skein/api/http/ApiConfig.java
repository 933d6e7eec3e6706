package dev.skein.api.http;

import java.net.InetSocketAddress;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/// The API's listeners and limits, and the settings that it displays.
///
/// @param socket the unix socket's path
/// @param tls an additional TCP listener; null for the socket alone
/// @param metrics a plain TCP listener for metrics and health checks only; null for none
/// @param dashboard the page's loopback address; null for port 7080, or a free one if that is taken
/// @param stateDirectory the daemon's state directory; only displayed
/// @param version this program's version; only displayed
public record ApiConfig(
    Path socket,
    @Nullable Tls tls,
    @Nullable InetSocketAddress metrics,
    @Nullable InetSocketAddress dashboard,
    Path stateDirectory,
    String version,
    ApiLimits limits) {

  /// A TCP listener: TLS 1.3 only, and only for clients with a certificate signed by the CA.
  ///
  /// @param address port 0 picks a free one
  /// @param ca PEM of the clients' certificate authority
  /// @param certificate PEM of the server's certificate chain
  /// @param key PEM of the server's private key
  public record Tls(InetSocketAddress address, Path ca, Path certificate, Path key) {}

  /// Only the socket, with the default limits.
  public static ApiConfig of(Path socket, Path stateDirectory, String version) {
    return new ApiConfig(socket, null, null, null, stateDirectory, version, ApiLimits.DEFAULT);
  }

  public ApiConfig withTls(Tls tls) {
    return new ApiConfig(socket, tls, metrics, dashboard, stateDirectory, version, limits);
  }

  public ApiConfig withMetrics(@Nullable InetSocketAddress metrics) {
    return new ApiConfig(socket, tls, metrics, dashboard, stateDirectory, version, limits);
  }

  public ApiConfig withDashboard(@Nullable InetSocketAddress dashboard) {
    return new ApiConfig(socket, tls, metrics, dashboard, stateDirectory, version, limits);
  }

  public ApiConfig withLimits(ApiLimits limits) {
    return new ApiConfig(socket, tls, metrics, dashboard, stateDirectory, version, limits);
  }
}
