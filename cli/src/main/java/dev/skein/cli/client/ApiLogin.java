package dev.skein.cli.client;

import dev.skein.common.file.TextFile;
import dev.skein.model.access.ApiToken;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The user's token, and the manager that has answered last. All clients of a command share it,
/// because an upload or an exec must stay with one manager. Thread-safe.
public final class ApiLogin {
  private static final String VARIABLE = "SKEIN_TOKEN";
  private static final String FILE_VARIABLE = "SKEIN_TOKEN_FILE";

  private final ApiToken token;
  private final List<DaemonAddress> endpoints = new ArrayList<>();
  private final String url;

  private ApiLogin(ApiToken token, boolean usesAddresses, String url) {
    this.token = token;
    this.url = url;
    if (usesAddresses) {
      token.addresses().forEach(each -> endpoints.add(DaemonAddress.parse("tcp://" + each)));
    }
  }

  /// An empty variable counts, so that a job whose secret is missing never runs as an admin.
  public static boolean isGiven(Map<String, String> environment) {
    return environment.containsKey(VARIABLE) || environment.containsKey(FILE_VARIABLE);
  }

  /// Reads the token.
  ///
  /// @param usesAddresses false if the user has named a daemon
  /// @throws IllegalArgumentException if the variables hold no usable token
  public static ApiLogin of(Map<String, String> environment, boolean usesAddresses) {
    String file = environment.get(FILE_VARIABLE);
    if (file != null && environment.containsKey(VARIABLE)) {
      throw new IllegalArgumentException("set either " + VARIABLE + " or " + FILE_VARIABLE);
    }
    String variable = file == null ? VARIABLE : FILE_VARIABLE;
    String value = environment.getOrDefault(variable, "");
    if (value.isBlank()) {
      throw new IllegalArgumentException(variable + " is empty: give it a value, or unset it");
    }
    try {
      return new ApiLogin(ApiToken.parse(file == null ? value : read(file)), usesAddresses, "");
    } catch (IOException | IllegalArgumentException e) {
      throw new IllegalArgumentException(variable + ": " + e.getMessage(), e);
    }
  }

  /// A code or a token of `skein login --sso`.
  ///
  /// @param page the dashboard's address, which is tried before those in the token
  public static ApiLogin ofPage(DaemonAddress page, ApiToken token) {
    ApiLogin login = new ApiLogin(token, true, page.toString().replace("tcp:", "https:"));
    login.endpoints.remove(page);
    login.endpoints.addFirst(page);
    return login;
  }

  /// Names the command that renews a refused login.
  String explain(String refusal) {
    return url.isEmpty()
        ? refusal
        : "the login has expired or was revoked: run skein login --sso " + url;
  }

  private static String read(String file) throws IOException {
    // An error about the file would print its name.
    if (file.matches("(?s).*skein_\\w{40}.*")) {
      throw new IOException("it holds a token and not a file's name: use " + VARIABLE);
    }
    return TextFile.read(Path.of(file));
  }

  public ApiToken token() {
    return token;
  }

  /// The manager to try first; null unless the token's addresses apply.
  public synchronized @Nullable DaemonAddress endpoint() {
    return endpoints.isEmpty() ? null : endpoints.getFirst();
  }

  synchronized List<DaemonAddress> endpoints() {
    return List.copyOf(endpoints);
  }

  synchronized void reached(DaemonAddress endpoint) {
    if (endpoints.remove(endpoint)) {
      endpoints.addFirst(endpoint);
    }
  }
}
