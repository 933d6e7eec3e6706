package dev.skein.ingress.route;

import static io.netty.handler.codec.http.HttpResponseStatus.OK;
import static io.netty.handler.codec.http.HttpResponseStatus.SERVICE_UNAVAILABLE;
import static io.netty.handler.codec.http.HttpResponseStatus.TOO_MANY_REQUESTS;
import static io.netty.handler.codec.http.HttpResponseStatus.UNAUTHORIZED;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.CompletableFuture.completedFuture;

import dev.skein.common.crypto.Htpasswd;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.RoutingUpdate;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.util.AsciiString;
import java.net.InetAddress;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.Base64;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.apache.commons.codec.digest.Crypt;
import org.apache.commons.codec.digest.DigestUtils;
import org.apache.commons.codec.digest.Md5Crypt;
import org.bouncycastle.crypto.generators.OpenBSDBCrypt;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Basic authentication (RFC 7617). Hashes are slow by design, so one thread, which exists only
/// while it has work, computes them, and right passwords are remembered. Thread-safe.
final class BasicAuth implements AutoCloseable {
  static final int CHECKS_AT_ONCE = 20;
  private static final int CHECKS_PER_SECOND = 1;
  private static final int WAITING_MAX = 128;
  private static final int HEADER_LENGTH_MAX = 512;
  private static final String SCHEME = "Basic ";
  private static final Logger LOG = LoggerFactory.getLogger(BasicAuth.class);

  private final Map<String, Users> files = new ConcurrentHashMap<>();
  private final ClientRateLimiter rates = new ClientRateLimiter();
  private final ThreadPoolExecutor checker =
      new ThreadPoolExecutor(
          0,
          1,
          10,
          TimeUnit.SECONDS,
          new LinkedBlockingQueue<>(WAITING_MAX),
          Thread.ofPlatform().name("passwords").daemon().factory());

  void apply(RoutingUpdate update) {
    var outdated =
        new HashSet<>(update.getComplete() ? files.keySet() : update.getRemovedPasswordFilesList());
    for (var file : update.getPasswordFilesList()) {
      if (file.getName().startsWith(Routes.PAGE_PREFIX)) {
        continue;
      }
      try {
        var hashes = Htpasswd.parse(file.getData().toByteArray());
        files.compute(
            file.getName(),
            (_, old) -> old != null && old.hashes.equals(hashes) ? old : new Users(hashes));
        outdated.remove(file.getName());
      } catch (IllegalArgumentException e) {
        LOG.warn("the secret {} admits nobody: {}", file.getName(), e.getMessage());
        outdated.add(file.getName());
      }
    }
    outdated.forEach(files::remove);
  }

  /// Completes with 200 if the `Authorization` header is correct, or else with the refusal.
  CompletableFuture<HttpResponseStatus> check(
      String file, @Nullable String header, InetAddress client, long nanos) {
    var users = files.get(file);
    var login = header == null ? null : Login.parse(header);
    if (users == null || login == null) {
      return completedFuture(UNAUTHORIZED);
    }
    // This check comes first, or a client could go on guessing the cached passwords.
    if (!rates.take(file, client, 0, CHECKS_PER_SECOND, CHECKS_AT_ONCE, nanos)) {
      return completedFuture(TOO_MANY_REQUESTS);
    }
    if (login.digest.equals(users.accepted.get(login.user))) {
      return completedFuture(OK);
    }
    var verdict = new CompletableFuture<HttpResponseStatus>();
    var running = users.checking.putIfAbsent(login.digest, verdict);
    if (running != null) {
      return running;
    }
    var _ = verdict.whenComplete((_, _) -> users.checking.remove(login.digest));
    rates.take(file, client, 1, CHECKS_PER_SECOND, CHECKS_AT_ONCE, nanos);
    try {
      var _ =
          CompletableFuture.supplyAsync(() -> users.admit(login), checker)
              .whenComplete((right, failure) ->
                  verdict.complete(failure == null && right ? OK : UNAUTHORIZED));
    } catch (RejectedExecutionException e) {
      verdict.complete(SERVICE_UNAVAILABLE);
    }
    return verdict;
  }

  /// Returns the user's name in an `Authorization` header, or null. Bytes other than visible ASCII
  /// are percent-encoded, and so is the percent sign.
  static @Nullable String userInHeader(String header) {
    var login = Login.parse(header);
    if (login == null) {
      return null;
    }
    var name = new StringBuilder();
    for (var each : login.user.getBytes(UTF_8)) {
      var isPlain = each > ' ' && each <= '~' && each != '%';
      name.append(isPlain ? String.valueOf((char) each) : "%%%02X".formatted(each));
    }
    return name.toString();
  }

  @Override
  public void close() {
    checker.shutdownNow();
  }

  private static final class Login {
    final String user;
    final byte[] password;
    final String digest;

    Login(byte[] both, int colon) {
      user = new String(both, 0, colon, UTF_8);
      password = Arrays.copyOfRange(both, colon + 1, both.length);
      digest = DigestUtils.sha256Hex(both);
    }

    static @Nullable Login parse(String header) {
      if (header.length() > HEADER_LENGTH_MAX
          || !header.regionMatches(true, 0, SCHEME, 0, SCHEME.length())) {
        return null;
      }
      try {
        var both = Base64.getDecoder().decode(header.substring(SCHEME.length()).strip());
        int colon = new AsciiString(both, false).indexOf(':', 0);
        return colon < 0 ? null : new Login(both, colon);
      } catch (IllegalArgumentException e) {
        return null;
      }
    }
  }

  private static final class Users {
    final Map<String, String> hashes;

    /// The digest of each user's last correct login.
    final Map<String, String> accepted = new ConcurrentHashMap<>();

    /// The running checks by digest, so that the requests for a page's parts share one check.
    final Map<String, CompletableFuture<HttpResponseStatus>> checking = new ConcurrentHashMap<>();

    Users(Map<String, String> hashes) {
      this.hashes = hashes;
    }

    /// Checking an unknown user takes as long as checking a known user.
    boolean admit(Login login) {
      var all = List.copyOf(hashes.values());
      var decoy = all.get(Math.floorMod(login.user.hashCode(), all.size()));
      boolean right =
          matches(hashes.getOrDefault(login.user, decoy), login.password)
              && hashes.containsKey(login.user);
      if (right) {
        accepted.put(login.user, login.digest);
      }
      return right;
    }

    private static boolean matches(String hash, byte[] password) {
      if (hash.startsWith("$2")) {
        return OpenBSDBCrypt.checkPassword(hash, password);
      }
      var computed =
          hash.startsWith("$apr1$")
              ? Md5Crypt.apr1Crypt(password, hash)
              : Crypt.crypt(password, hash);
      return MessageDigest.isEqual(computed.getBytes(US_ASCII), hash.getBytes(US_ASCII));
    }
  }
}
