package dev.skein.cli.client;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.api.json.ProtoJson;
import dev.skein.proto.v1.Loss;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/// The losses that a command's user has accepted. The leader refuses a change that would cause
/// others, and the client then asks the user and repeats the request. Owned by one thread.
public final class LossConsent {
  /// Decides about losses that the user has not seen yet.
  @FunctionalInterface
  public interface Question {
    /// Returns if the user accepts the losses.
    void ask(List<String> losses) throws IOException;
  }

  private final Question question;
  private final Set<String> ids = new LinkedHashSet<>(List.of("none"));
  private final Set<String> told = new LinkedHashSet<>();

  public LossConsent(Question question) {
    this.question = question;
  }

  /// Notes warnings that the user has accepted in another question.
  public void told(List<String> warnings) {
    told.addAll(warnings);
  }

  String header() {
    return String.join(",", ids);
  }

  /// Returns whether the refused request is to be repeated.
  boolean accepts(JsonArray losses) throws IOException {
    var news = new ArrayList<String>();
    var isNew = false;
    for (var each : losses) {
      var loss = ProtoJson.fromAnswer(each.getAsJsonObject(), Loss.getDefaultInstance());
      isNew |= ids.add(loss.getId());
      if (told.add(loss.getText())) {
        news.add(loss.getText());
      }
    }
    if (!news.isEmpty()) {
      question.ask(news);
    }
    return isNew;
  }

  /// Removes the warnings of an answer that the user has read.
  void dropTold(JsonElement answer) {
    if (answer instanceof JsonObject object && object.get("Warnings") instanceof JsonArray all) {
      all.asList().removeIf(warning -> told.contains(warning.getAsString()));
    }
  }
}
