package dev.skein.cli.client;

import java.io.IOException;
import java.net.ConnectException;
import java.net.UnknownHostException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.StringJoiner;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/// Opens the connections of an [EngineClient], and says what to do if it can't. Not thread-safe.
final class DaemonConnector {
  private final @Nullable TlsFiles tls;
  private DaemonAddress endpoint;
  private @Nullable ApiLogin login;
  private @Nullable ContextManagers managers;

  DaemonConnector(DaemonAddress endpoint, @Nullable TlsFiles tls) {
    this.endpoint = endpoint;
    this.tls = tls;
  }

  void use(@Nullable ApiLogin given) {
    login = given;
  }

  void use(@Nullable ContextManagers given) {
    managers = given;
  }

  /// With a token or a context, this is the manager that answered last.
  DaemonAddress endpoint() {
    return endpoint;
  }

  HttpConnection connect() throws UnreachableException {
    if (login != null && endpoint instanceof DaemonAddress.Tcp && tls == null) {
      return connectToManager(login);
    }
    try {
      return open();
    } catch (UnreachableException e) {
      if (!moveOn()) {
        throw e;
      }
      return open();
    }
  }

  private HttpConnection open() throws UnreachableException {
    try {
      if (managers != null) {
        endpoint = managers.current();
        managers.logIn();
      }
      return HttpConnection.open(endpoint, tls, login == null ? null : login.token());
    } catch (IOException e) {
      throw new UnreachableException(
          "Cannot connect to the Skein daemon at " + endpoint + ". " + advice(e), e);
    }
  }

  /// Lets the next connection lead to another manager of the context. Returns false if none
  /// answers.
  boolean moveOn() {
    return managers != null && managers.moveOn(endpoint);
  }

  /// Notes that the daemon has answered, so that it can be asked for the other managers too.
  void answered() {
    if (managers != null) {
      managers.learnIfDue();
    }
  }

  /// Throws if another manager stands in for the context's host.
  void requireOwnHost() throws UnreachableException {
    if (managers != null && !endpoint.equals(managers.own())) {
      throw new UnreachableException(
          "Cannot connect to the Skein daemon at %s. This command concerns that node itself, so no other manager stands in. To mean another node, name it with -H."
              .formatted(managers.own()),
          null);
    }
  }

  /// Tries the token's addresses in turn, or the one that the user has named.
  private HttpConnection connectToManager(ApiLogin as) throws UnreachableException {
    StringJoiner failures = new StringJoiner("; ");
    for (DaemonAddress each : as.endpoint() == null ? List.of(endpoint) : as.endpoints()) {
      try {
        HttpConnection opened = HttpConnection.open(each, null, as.token());
        endpoint = each;
        as.reached(each);
        return opened;
      } catch (IOException e) {
        failures.add(
            each
                + " ("
                + (e instanceof UnknownHostException ? "no such host" : e.getMessage())
                + ")");
      }
    }
    throw new UnreachableException(
        "Cannot connect to a manager at %s. The token was not sent. Check the managers' firewall and the cluster's --api-port and --api-name, or name a manager in SKEIN_HOST."
            .formatted(failures),
        null);
  }

  private String advice(IOException e) {
    if (endpoint instanceof DaemonAddress.Unix(String path)) {
      if (login != null && login.token().addresses().isEmpty() && !isDenied(e)) {
        return "The token names no manager, because it was made while no API port was open: set"
            + " SKEIN_HOST=tcp://MANAGER:PORT.";
      }
      if (isDenied(e)) {
        return "You may not use this socket: run as its owner or as root." + admission(path);
      }
      // A daemon's socket may be missing for a while, but a laptop has no directory for it either.
      boolean hasNoDaemon =
          path.endsWith("/skein/skein.sock") && !Files.exists(Path.of(path).resolveSibling(""));
      return "Is the daemon running?"
          + DevClusterFinder.sudoAdvice()
          + (hasNoDaemon ? " " + DaemonAddress.CLUSTER_ADVICE : "");
    }
    if (endpoint instanceof DaemonAddress.Ssh) {
      return e instanceof ConnectException
          ? e.getMessage()
              + " If that machine is down, name another manager with -H ssh://USER@HOST, or with"
              + " 'skein context update'."
          : String.valueOf(e.getMessage());
    }
    if (e instanceof FileSystemException file) {
      return "The TLS file %s %s."
          .formatted(
              file.getFile(),
              e instanceof NoSuchFileException ? "does not exist" : "can't be read");
    }
    if (e instanceof SSLException) {
      Throwable cause = e;
      while (cause.getCause() != null) {
        cause = cause.getCause();
      }
      return "The TLS handshake failed: %s. Check that this is the port of the daemon's --api-listen, and that both sides' certificates come from one authority."
          .formatted(cause.getMessage());
    }
    return "Is the daemon running? (" + e.getMessage() + ")";
  }

  /// Over ssh, the far end prints this.
  private static String admission(String socket) {
    String user = System.getProperty("user.name");
    return socket.equals("/run/skein/skein.sock")
        ? " To give the user %1$s access, which is as good as root, run this on the node and then log in anew: sudo groupadd -f --system skein-admin && sudo gpasswd -a %1$s skein-admin && sudo chgrp skein-admin %2$s"
            .formatted(user, socket)
        : "";
  }

  ApiException explainUnauthorized(ApiException refusal) {
    return login == null
        ? refusal
        : new ApiException(refusal.status(), login.explain(String.valueOf(refusal.getMessage())));
  }

  String plainTcpAdvice() {
    return endpoint instanceof DaemonAddress.Tcp && tls == null && login == null
        ? " A daemon accepts TCP only with TLS: set SKEIN_CERT_PATH, or use --tlscacert, --tlscert"
            + " and --tlskey. For a manager's --api-port, set SKEIN_TOKEN."
        : "";
  }

  private static boolean isDenied(IOException e) {
    return e.getMessage() != null && e.getMessage().contains("Permission denied");
  }
}
