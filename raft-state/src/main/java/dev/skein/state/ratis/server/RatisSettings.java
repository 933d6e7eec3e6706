package dev.skein.state.ratis.server;

import dev.skein.state.ratis.RaftConfig;
import dev.skein.state.ratis.RaftLimits;
import dev.skein.state.ratis.RaftTiming;
import dev.skein.state.ratis.RaftTls;
import dev.skein.state.ratis.storage.RaftDirectory;
import java.io.File;
import java.time.Duration;
import java.util.List;
import org.apache.ratis.RaftConfigKeys;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.grpc.GrpcConfigKeys;
import org.apache.ratis.grpc.GrpcTlsConfig;
import org.apache.ratis.grpc.server.GrpcServices;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.OpenSsl;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.SslProvider;
import org.jspecify.annotations.Nullable;

/// Translates our configuration into Ratis' settings. Values differ from Ratis' defaults only for a
/// reason.
final class RatisSettings {
  static {
    // A resumed session counts with the certificate that it began with, whose root may be gone:
    // RaftPortGuard would refuse every new connection.
    System.setProperty(
        "org.apache.ratis.thirdparty.io.netty.handler.ssl.openssl.sessionCacheClient", "false");
  }

  private RatisSettings() {}

  static RaftProperties properties(RaftConfig config, RaftDirectory directory) {
    RaftProperties p = new RaftProperties();
    // Every directory explicitly: one default is under the system's temporary directory.
    RaftServerConfigKeys.setStorageDir(p, List.of(directory.raft().toFile()));
    File removed = directory.removed().toFile();
    RaftServerConfigKeys.setRemovedGroupsDir(p, removed);
    GrpcConfigKeys.Server.setHost(p, config.listenHost());
    GrpcConfigKeys.Server.setPort(p, config.self().port());
    GrpcConfigKeys.Client.setHost(p, config.listenHost());
    GrpcConfigKeys.Client.setPort(p, config.self().port());
    GrpcConfigKeys.Admin.setHost(p, config.listenHost());
    GrpcConfigKeys.Admin.setPort(p, config.self().port());
    RaftConfigKeys.Rpc.setType(p, new RatisTransport());
    elections(p, config.timing());
    log(p);
    resources(p);
    return p;
  }

  static Parameters parameters(
      RaftConfig config, GrpcServices.Customizer services, FollowerGuard guard) {
    Parameters parameters = new Parameters();
    RatisTransport.setGuard(parameters, guard);
    GrpcConfigKeys.Server.setServicesCustomizer(parameters, services);
    GrpcTlsConfig tls = tls(config.tls());
    if (tls != null) {
      GrpcConfigKeys.TLS.setConf(parameters, tls);
    }
    return parameters;
  }

  /// For the connections in both directions; null for plaintext.
  static @Nullable GrpcTlsConfig tls(@Nullable RaftTls tls) {
    return tls == null
        ? null
        : GrpcTlsConfig.newBuilder()
            .setKeyManager(tls.keys())
            .setTrustManager(tls.trust())
            .setMutualTls(true)
            .setSslProvider(tlsProvider())
            .setProtocols("TLSv1.3")
            .build();
  }

  /// BoringSSL, which Ratis bundles for common platforms, always uses the processor's AES
  /// instructions. Java uses them only in code compiled by C2, and is a hundred times slower until
  /// then.
  private static SslProvider tlsProvider() {
    return OpenSsl.isAvailable() ? SslProvider.OPENSSL : SslProvider.JDK;
  }

  private static void elections(RaftProperties p, RaftTiming timing) {
    p.set(RaftServerConfigKeys.Rpc.TIMEOUT_MIN_KEY, millis(timing.electionMin()));
    p.set(RaftServerConfigKeys.Rpc.TIMEOUT_MAX_KEY, millis(timing.electionMax()));
    p.set(RaftServerConfigKeys.Rpc.REQUEST_TIMEOUT_KEY, "1s");
    p.set(RaftServerConfigKeys.Rpc.SLOWNESS_TIMEOUT_KEY, "10s");
    // By default, a leader that has lost its quorum stands for no election for ten seconds.
    p.set(
        RaftServerConfigKeys.LeaderElection.LEADER_STEP_DOWN_WAIT_TIME_KEY,
        millis(timing.electionMin()));
    p.set(RaftServerConfigKeys.LeaderElection.PRE_VOTE_KEY, "true");
    // The default gives an added member little more than a second to catch up.
    p.set(RaftServerConfigKeys.STAGING_TIMEOUT_KEY, millis(timing.membership()));
    // Otherwise a long pause of the process during the start would close the server for good.
    p.set(RaftServerConfigKeys.CLOSE_THRESHOLD_KEY, "3650d");
    // Ratis' own reads are not used (see RaftNode.readBarrier), but the lease also makes a leader
    // notice its own pause, and the default read option would give stale reads if ever used.
    p.set(RaftServerConfigKeys.Read.OPTION_KEY, "LINEARIZABLE");
    p.set(RaftServerConfigKeys.Read.LEADER_LEASE_ENABLED_KEY, "true");
  }

  private static void log(RaftProperties p) {
    // Never async-flush or unsafe-flush: they acknowledge entries that a failing disk did not
    // store.
    p.set(RaftServerConfigKeys.Log.LOG_METADATA_ENABLED_KEY, "false"); // Saves an entry per commit.
    p.set(RaftServerConfigKeys.Log.CORRUPTION_POLICY_KEY, "EXCEPTION");
    // That queue hides entries from votes, and drops a request that begins like a queued one.
    // Without it, Ratis acknowledges before the flush, which FollowerGuard prevents.
    p.set(RaftServerConfigKeys.Log.APPEND_ENTRIES_COMPOSE_ENABLED_KEY, "false");
    // The default, but RaftLogCheck relies on it.
    RaftServerConfigKeys.Log.setForceSyncNum(p, RaftLimits.UNSYNCED_ENTRIES_MAX);
    // Ratis keeps the open segment and the cached ones on the heap. An entry may exceed a segment.
    p.set(RaftServerConfigKeys.Log.SEGMENT_SIZE_MAX_KEY, "512KB");
    p.set(RaftServerConfigKeys.Log.PREALLOCATED_SIZE_KEY, "512KB");
    p.set(RaftServerConfigKeys.Log.Appender.BUFFER_BYTE_LIMIT_KEY, "2MB");
    RaftServerConfigKeys.Log.Appender.setBufferElementLimit(p, RaftLimits.REQUEST_ENTRIES_MAX);
    // Always resident. At least the append limit and 8 bytes.
    p.set(RaftServerConfigKeys.Log.WRITE_BUFFER_SIZE_KEY, "2049KB");
    p.set(RaftServerConfigKeys.Log.SEGMENT_CACHE_NUM_MAX_KEY, "1");
    p.set(RaftServerConfigKeys.Log.SEGMENT_CACHE_SIZE_MAX_KEY, "32MB");
    p.set(RaftServerConfigKeys.Log.PURGE_GAP_KEY, "1");
    p.set(RaftServerConfigKeys.Log.PURGE_UPTO_SNAPSHOT_INDEX_KEY, "true");
    // Entries kept behind a snapshot, so that a short absence needs no snapshot transfer.
    p.set(RaftServerConfigKeys.Log.PURGE_PRESERVATION_LOG_NUM_KEY, "500");
    p.set(RaftServerConfigKeys.Log.Appender.WAIT_TIME_MIN_KEY, "0ms");
    // The default back-off makes a returning member wait 11 s for its first entry.
    p.set(RaftServerConfigKeys.Log.Appender.RETRY_POLICY_KEY, "1ms,10,200ms,20,500ms,10000");
    // SealedStateMachine takes snapshots itself, without blocking the apply thread.
    p.set(RaftServerConfigKeys.Snapshot.AUTO_TRIGGER_ENABLED_KEY, "false");
    p.set(RaftServerConfigKeys.Snapshot.TRIGGER_WHEN_STOP_ENABLED_KEY, "false");
    p.set(RaftServerConfigKeys.Snapshot.RETENTION_FILE_NUM_KEY, "2");
  }

  private static void resources(RaftProperties p) {
    p.set(GrpcConfigKeys.MESSAGE_SIZE_MAX_KEY, "32MB");
    // Requests come from this process and are never repeated: no need to remember them for long.
    p.set(RaftServerConfigKeys.RetryCache.EXPIRY_TIME_KEY, "2s");
    p.set(RaftServerConfigKeys.ThreadPool.PROXY_SIZE_KEY, "2");
    p.set(RaftServerConfigKeys.ThreadPool.SERVER_SIZE_KEY, "8");
    p.set(RaftServerConfigKeys.ThreadPool.CLIENT_SIZE_KEY, "2");
    p.set(GrpcConfigKeys.Server.ASYNC_REQUEST_THREAD_POOL_SIZE_KEY, "2");
  }

  private static String millis(Duration duration) {
    return duration.toMillis() + "ms";
  }
}
