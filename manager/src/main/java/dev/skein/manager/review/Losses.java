package dev.skein.manager.review;

import com.google.errorprone.annotations.FormatMethod;
import com.google.errorprone.annotations.FormatString;
import dev.skein.common.crypto.Sha256;
import dev.skein.common.text.UserText;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.review.Consent;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.LossType;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Makes losses, and refuses those that a user has not accepted. Pure.
public final class Losses {
  /// With these limits, a review fits into the trailers of a call.
  private static final int LISTED_MAX = 12;

  private static final int TEXT_CHARS_MAX = 350;
  private static final int SUBJECT_CHARS_MAX = 100;
  private static final int ID_CHARS = 12;

  private Losses() {}

  @FormatMethod
  public static Loss of(
      LossType type, String subject, @FormatString String format, Object... values) {
    var text = UserText.oneLine(format.formatted(values));
    return Loss.newBuilder()
        .setId(id(type + " " + text))
        .setType(type)
        .setSubject(subject)
        .setText(text)
        .build();
  }

  private static String id(String content) {
    return Sha256.hex(content.getBytes(StandardCharsets.UTF_8)).substring(0, ID_CHARS);
  }

  public static List<String> texts(List<Loss> losses) {
    return losses.stream().map(Loss::getText).toList();
  }

  /// Refuses the losses unless the request has no consent, or its consent covers them.
  public static void requireAccepted(@Nullable Consent consent, List<Loss> losses)
      throws Rejection {
    if (consent != null && !consent.covers(brief(losses))) {
      throw Rejection.unaccepted(brief(losses));
    }
  }

  /// The last loss of a long list stands for the rest.
  private static List<Loss> brief(List<Loss> losses) {
    var brief = new ArrayList<Loss>();
    for (var loss : losses.subList(0, Math.min(losses.size(), LISTED_MAX))) {
      brief.add(
          loss.toBuilder()
              .setSubject(UserText.shortened(loss.getSubject(), SUBJECT_CHARS_MAX))
              .setText(UserText.shortened(loss.getText(), TEXT_CHARS_MAX))
              .build());
    }
    var rest = losses.subList(brief.size(), losses.size());
    if (!rest.isEmpty()) {
      var more = of(rest.getFirst().getType(), "", "there are %d more losses", rest.size());
      brief.add(more.toBuilder().setId(id(texts(rest).toString())).build());
    }
    return brief;
  }
}
