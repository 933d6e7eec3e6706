package dev.skein.cli.command.stackimport;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import dev.skein.cli.command.stackimport.ImportPlan.Copy;
import dev.skein.cli.command.stackimport.ImportPlan.Creation;
import dev.skein.cli.command.stackimport.ImportPlan.Image;
import dev.skein.cli.command.stackimport.ImportPlan.Order;
import dev.skein.cli.command.stackimport.ImportPlan.Place;
import dev.skein.cli.command.stackimport.ImportPlan.Stack;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.FailureException;
import java.util.List;
import java.util.function.Function;

/// The text of a plan on Docker's machine. Each record is a JSON array of its components, so a new
/// component goes to the end. Pure.
final class StoredPlan {
  private StoredPlan() {}

  static String write(ImportPlan plan) {
    return Json.write(
        row(
            rows(plan.stacks(), it -> row(it.name(), it.kind(), it.services(), it.yaml())),
            rows(plan.images(), it -> row(it.host(), it.id(), it.name())),
            rows(
                plan.copies(),
                it ->
                    row(
                        it.stack(),
                        it.host(),
                        it.path(),
                        it.origin(),
                        it.place().name(),
                        it.destination(),
                        it.isFile(),
                        it.isWritten(),
                        it.services())),
            rows(plan.creations(), it -> row(it.kind(), it.name(), it.stack(), it.data())),
            rows(plan.stops(), it -> row(it.host(), it.words())),
            rows(plan.starts(), Json::strings),
            plan.leavesSwarm(),
            plan.node(),
            plan.cluster(),
            plan.ports()));
  }

  private static JsonArray row(Object... values) {
    return rows(List.of(values), Json::of);
  }

  private static <T> JsonArray rows(List<T> items, Function<T, JsonElement> writer) {
    var rows = new JsonArray();
    items.forEach(item -> rows.add(writer.apply(item)));
    return rows;
  }

  static ImportPlan read(String text) throws FailureException {
    try {
      var plan = new Row(Json.parse(text));
      return new ImportPlan(
          plan.each(0, it -> new Stack(it.text(0), it.text(1), it.texts(2), it.text(3))),
          plan.each(1, it -> new Image(it.text(0), it.text(1), it.text(2))),
          plan.each(
              2,
              it ->
                  new Copy(
                      it.text(0),
                      it.text(1),
                      it.text(2),
                      it.text(3),
                      Place.valueOf(it.text(4)),
                      it.text(5),
                      it.flag(6),
                      it.flag(7),
                      it.texts(8))),
          plan.each(
              3, it -> new Creation(it.text(0), it.text(1), it.text(2), Order.NONE, it.text(3))),
          plan.each(4, it -> new Order(it.text(0), it.texts(1))),
          plan.each(5, Row::texts),
          plan.flag(6),
          plan.text(7),
          plan.text(8),
          // Plans of release 0.9.0 have no ports.
          plan.json.getAsJsonArray().size() > 9 ? plan.texts(9) : List.of());
    } catch (Json.SyntaxException | RuntimeException _) {
      // The cause may quote a secret.
      throw new FailureException("The stored plan of the interrupted import is damaged.");
    }
  }

  private record Row(JsonElement json) {
    private JsonElement at(int index) {
      return json.getAsJsonArray().get(index);
    }

    String text(int index) {
      return at(index).getAsString();
    }

    boolean flag(int index) {
      return at(index).getAsBoolean();
    }

    List<String> texts() {
      return json.getAsJsonArray().asList().stream().map(JsonElement::getAsString).toList();
    }

    List<String> texts(int index) {
      return new Row(at(index)).texts();
    }

    <T> List<T> each(int index, Function<Row, T> reader) {
      return at(index).getAsJsonArray().asList().stream().map(Row::new).map(reader).toList();
    }
  }
}
