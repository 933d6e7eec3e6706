package dev.skein.manager.review;

import com.google.errorprone.annotations.FormatMethod;
import com.google.errorprone.annotations.FormatString;
import dev.skein.common.crypto.Sha256;
import dev.skein.common.text.UserText;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.review.Consent;
import dev.skein.model.review.LossTypes;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.LossType;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Makes losses, and refuses those that a user has not accepted. Pure.
public final class Losses {
  /// With these limits, a review fits into the trailers of a call.
  private static final int LISTED_MAX = 10;

  private static final int TEXT_CHARS_MAX = 350;
  private static final int SUBJECT_CHARS_MAX = 100;
  private static final int LABELS_NAMED = 3;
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

  /// Returns the losses of a change that is never refused by default, such as a rollback.
  public static List<Loss> advisory(List<Loss> losses) {
    return losses.stream()
        .map(loss -> loss.toBuilder().clearNeedsConsent().clearConsentLabel().build())
        .toList();
  }

  /// Refuses the losses that a request's consent does not cover.
  ///
  /// @param given null if the request has none, and so accepts only advisory losses
  public static void requireAccepted(@Nullable Consent given, List<Loss> losses) throws Rejection {
    var consent = given == null ? Consent.DEFAULT : given;
    var toName =
        losses.stream()
            .filter(consent::mustName)
            .sorted(Comparator.comparing(loss -> !loss.getNeedsConsent()))
            .toList();
    var brief = brief(toName);
    if (!consent.covers(toName) && !consent.covers(brief)) {
      throw Rejection.unaccepted(refusal(toName), brief);
    }
  }

  private static String refusal(List<Loss> losses) {
    var refusal = "nothing was changed, because the change causes losses";
    var needed = losses.stream().filter(Loss::getNeedsConsent).toList();
    if (needed.isEmpty()) {
      return refusal;
    }
    var labels = new ArrayList<String>();
    needed.stream()
        .filter(loss -> !loss.getConsentLabel().isEmpty())
        .collect(Collectors.groupingBy(Loss::getConsentLabel, TreeMap::new, Collectors.toList()))
        .forEach((key, each) -> labels.add(key + "=" + types(each)));
    var byLabel = ", or the label %s to the service".formatted(UserText.some(labels, LABELS_NAMED));
    return "%s. If you intend them, add --accept-losses %s to the skein command%s"
        .formatted(refusal, types(needed), labels.isEmpty() ? "" : byLabel);
  }

  private static String types(List<Loss> losses) {
    return losses.stream()
        .map(loss -> LossTypes.name(loss.getType()))
        .distinct()
        .collect(Collectors.joining(","));
  }

  /// The end of a long list is replaced by one loss for each type, which users can accept by type.
  private static List<Loss> brief(List<Loss> losses) {
    var brief = new ArrayList<Loss>();
    for (var loss : losses.subList(0, Math.min(losses.size(), LISTED_MAX))) {
      brief.add(
          loss.toBuilder()
              .clearConsentLabel()
              .setSubject(UserText.shortened(loss.getSubject(), SUBJECT_CHARS_MAX))
              .setText(UserText.shortened(loss.getText(), TEXT_CHARS_MAX))
              .build());
    }
    losses.stream()
        .skip(LISTED_MAX)
        .collect(Collectors.groupingBy(Loss::getType, TreeMap::new, Collectors.toList()))
        .forEach((type, rest) -> brief.add(summary(type, rest)));
    return brief;
  }

  private static Loss summary(LossType type, List<Loss> losses) {
    return Loss.newBuilder()
        .setId(id(texts(losses).toString()))
        .setType(type)
        .setText("%d more of the type %s".formatted(losses.size(), LossTypes.name(type)))
        .setNeedsConsent(losses.stream().anyMatch(Loss::getNeedsConsent))
        .build();
  }
}
