package dev.skein.cli.client;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.api.json.ProtoJson;
import dev.skein.model.review.Consent;
import dev.skein.model.review.LossTypes;
import dev.skein.proto.v1.Loss;
import java.io.IOException;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;

/// The losses that a command's user has accepted. The leader refuses a change that would cause
/// others, and the client then consults its flags or the user, and repeats the request. Owned by
/// one thread.
public final class LossConsent {
  /// Decides about losses that the user has not accepted yet.
  @FunctionalInterface
  public interface Question {
    /// Returns true if the user has read and accepted the losses, and false if nobody can be asked.
    ///
    /// @throws IOException if the user declines
    boolean ask(List<String> losses) throws IOException;
  }

  private final Question question;
  private final Set<String> ids = new LinkedHashSet<>();
  private final Set<String> told = new LinkedHashSet<>();
  private Predicate<Loss> byFlags = _ -> false;

  private LossConsent(String word, Question question) {
    this.question = question;
    ids.add(word);
  }

  /// Returns a consent that puts every loss to the question, even an advisory one.
  public static LossConsent asking(Question question) {
    return new LossConsent("none", question);
  }

  /// Returns the consent of a script, which accepts advisory losses.
  public static LossConsent unattended() {
    return new LossConsent(Consent.ADVISORY, _ -> false);
  }

  /// Accepts all losses of these types. Release 0.9.0 takes only ids, and refuses a header with a
  /// hyphen.
  public LossConsent withTypes(List<String> types) {
    types.forEach(type -> ids.add(type.replace("-", "")));
    accept(loss -> types.contains(LossTypes.name(loss.getType())));
    return this;
  }

  /// Accepts the losses that the command line names.
  public void accept(Predicate<Loss> isNamed) {
    byFlags = byFlags.or(isNamed);
  }

  /// Notes warnings that the user has accepted in another question.
  public void told(List<String> warnings) {
    told.addAll(warnings);
  }

  String header() {
    return String.join(",", ids);
  }

  /// Returns whether the refused request is to be repeated.
  boolean accepts(JsonArray refused) throws IOException {
    var losses =
        refused.asList().stream()
            .map(each -> ProtoJson.fromAnswer(each.getAsJsonObject(), Loss.getDefaultInstance()))
            .filter(loss -> !ids.contains(loss.getId()))
            .toList();
    var open =
        losses.stream()
            .filter(loss -> !told.contains(loss.getText()) && !byFlags.test(loss))
            .toList();
    var texts = open.stream().map(Loss::getText).toList();
    if (!open.isEmpty() && question.ask(texts)) {
      told.addAll(texts);
    } else if (open.stream().anyMatch(Loss::getNeedsConsent)) {
      return false;
    }
    return ids.addAll(losses.stream().map(Loss::getId).toList());
  }

  /// Removes the warnings of an answer that the user has read.
  void dropTold(JsonElement answer) {
    if (answer instanceof JsonObject object && object.get("Warnings") instanceof JsonArray all) {
      all.asList().removeIf(warning -> told.contains(warning.getAsString()));
    }
  }
}
