package dev.skein.host.libc;

import java.io.IOException;

/// A system call that returned an error.
public final class SystemCallException extends IOException {
  private final int errno;

  /// @param what the call or its purpose, for the message
  public SystemCallException(String what, int errno) {
    super(what);
    this.errno = errno;
  }

  /// The error's number.
  public int errno() {
    return errno;
  }

  @Override
  public String getMessage() {
    return super.getMessage() + ": " + reason();
  }

  /// The error in words.
  public String reason() {
    return switch (errno) {
      case 1 -> "operation not permitted";
      case 2 -> "no such file";
      case 12 -> "out of memory";
      case 13 -> "permission denied";
      case 17 -> "it exists already";
      case 22 -> "invalid argument";
      case 24 -> "too many open files";
      case 28 -> "no space left on device";
      case 30 -> "read-only file system";
      case 36 -> "file name too long";
      default -> Libc.describe(errno);
    };
  }
}
