package dev.skein.model.review;

import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.LossType;
import io.grpc.Context;
import io.grpc.Metadata;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/// The losses that a request may cause. It gets them as warnings.
public record Consent(Set<String> lossIds) {
  /// The HTTP header of a consent: ids and types with commas between them, or any other word for
  /// none.
  public static final String HEADER = "Skein-Accept-Losses";

  /// The word in the header that accepts all advisory losses.
  public static final String ADVISORY = "advisory";

  /// The consent of a request without the header.
  public static final Consent DEFAULT = new Consent(Set.of(ADVISORY));

  /// The header in a call to the leader.
  public static final Metadata.Key<String> KEY =
      Metadata.Key.of("skein-accept-losses", Metadata.ASCII_STRING_MARSHALLER);

  /// The trailer of a refusal, with a serialized `Review`.
  public static final Metadata.Key<byte[]> REVIEW =
      Metadata.Key.of("skein-review-bin", Metadata.BINARY_BYTE_MARSHALLER);

  /// The consent of the present call, if it has one.
  public static final Context.Key<Consent> CURRENT = Context.key("skein-consent");

  /// Reads the value of a header.
  public static Consent parse(String text) {
    return new Consent(Set.copyOf(Stream.of(text.split(",", -1)).map(String::strip).toList()));
  }

  /// Whether the request may cause the loss only if the consent has its id or its type.
  public boolean mustName(Loss loss) {
    return loss.getNeedsConsent() || !lossIds.contains(ADVISORY);
  }

  public boolean covers(List<Loss> losses) {
    return losses.stream()
        .allMatch(loss -> lossIds.contains(loss.getId()) || names(loss.getType()));
  }

  /// Whether it accepts all losses of the type. A rollback then drops such protections.
  public boolean names(LossType type) {
    var name = LossTypes.name(type);
    return lossIds.contains(name) || lossIds.contains(name.replace("-", ""));
  }
}
