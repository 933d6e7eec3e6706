package dev.skein.model.container;

/// A value of `--security-opt` or of Compose's `security_opt`. Each caller decides which options it
/// accepts.
///
/// @param value `true` if the text has none
public record SecurityOption(String name, String value) {
  public static final String NO_NEW_PRIVILEGES = "no-new-privileges";
  public static final String APPARMOR = "apparmor";
  public static final String SECCOMP = "seccomp";

  /// Parses `NAME`, `NAME=VALUE` or `NAME:VALUE`.
  public static SecurityOption parse(String text) {
    var parts = text.split("[=:]", 2);
    return new SecurityOption(parts[0], parts.length > 1 ? parts[1] : "true");
  }

  /// Returns the API's mode for the value of `apparmor`.
  public String appArmorMode() {
    return value.equals("unconfined") ? "disabled" : value;
  }

  /// Returns the API's mode for the value of `seccomp`.
  public String seccompMode() {
    return hasSeccompProfile() ? "custom" : value;
  }

  /// Returns whether the value of `seccomp` is a profile or its file, and not a mode.
  public boolean hasSeccompProfile() {
    return !value.equals("default") && !value.equals("unconfined");
  }
}
