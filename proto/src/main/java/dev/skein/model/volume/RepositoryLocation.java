package dev.skein.model.volume;

import java.util.regex.Pattern;

/// The location of a restic repository. Errors never quote the URL, which may hold a password.
public sealed interface RepositoryLocation {
  /// A directory that every node has at the same path.
  record Directory() implements RepositoryLocation {}

  /// A directory of an SSH server.
  record Sftp(String user, String host, int port) implements RepositoryLocation {
    private static final String USER = "(\\w[\\w.-]*)@";
    private static final String NAME = "\\w[\\w.-]*";
    private static final Pattern SHORT = Pattern.compile("sftp:" + USER + "(" + NAME + "):[^~].*");
    private static final Pattern LONG =
        Pattern.compile(
            "sftp://"
                + USER
                + "("
                + NAME
                + "|\\[[\\p{XDigit}:.]+])(?::(\\d{1,5}))?/[^~?#%][^?#%]*");

    private static Sftp parse(String url) {
      var match = SHORT.matcher(url);
      if (match.matches()) {
        return new Sftp(match.group(1), match.group(2), 22);
      } else if (match.usePattern(LONG).matches()) {
        var port = match.group(3) == null ? 22 : Integer.parseInt(match.group(3));
        if (port >= 1 && port <= 65_535) {
          return new Sftp(match.group(1), match.group(2).replaceAll("[\\[\\]]", ""), port);
        }
      }
      throw new IllegalArgumentException(
          "invalid repository URL: expected sftp:USER@HOST:PATH or sftp://USER@HOST:PORT/PATH,"
              + " without a password or a ~");
    }
  }

  /// A bucket, or a prefix in one.
  record S3() implements RepositoryLocation {
    private static final Pattern URL =
        Pattern.compile(
            "s3:(?:https?://)?(?:\\w[\\w.-]*|\\[[\\p{XDigit}:.]+])(?::\\d{1,5})?/\\w[^?#%]*");
  }

  /// Reads a URL in restic's syntax.
  ///
  /// @throws IllegalArgumentException if Skein can't use it
  static RepositoryLocation parse(String url) {
    if (url.length() > 1024
        || !url.equals(url.strip())
        || url.chars().anyMatch(Character::isISOControl)) {
      throw new IllegalArgumentException(
          "invalid repository URL: expected one line of at most 1024 characters, without spaces"
              + " around it");
    } else if (url.startsWith("/")) {
      return new Directory();
    } else if (url.startsWith("sftp:")) {
      return Sftp.parse(url);
    } else if (S3.URL.matcher(url).matches()) {
      return new S3();
    }
    throw new IllegalArgumentException(
        url.startsWith("s3:")
            ? "invalid repository URL: expected s3:HOST/BUCKET or"
                + " s3:https://HOST:PORT/BUCKET/PREFIX, without keys"
            : "invalid repository URL: expected an absolute path, sftp:USER@HOST:PATH or"
                + " s3:HOST/BUCKET");
  }
}
