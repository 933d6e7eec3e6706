package dev.skein.worker.volume.standby;

import dev.skein.proto.v1.RoundCode;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/// A round's failure with the code of its cause.
public final class RoundFailure extends IOException {
  private static final long serialVersionUID = 1;

  private final RoundCode code;

  public RoundFailure(RoundCode code, String message) {
    this(code, message, null);
  }

  public RoundFailure(RoundCode code, String message, @Nullable Throwable cause) {
    super(message, cause);
    this.code = code;
  }

  /// Returns the code of a failure or of one of its causes; unspecified if none has a code.
  public static RoundCode codeOf(Throwable failure) {
    for (var each = failure; each != null; each = each.getCause()) {
      if (each instanceof RoundFailure coded) {
        return coded.code;
      }
    }
    return RoundCode.ROUND_CODE_UNSPECIFIED;
  }
}
