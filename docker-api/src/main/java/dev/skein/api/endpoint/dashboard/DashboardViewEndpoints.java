package dev.skein.api.endpoint.dashboard;

import static dev.skein.api.http.ApiException.badRequest;
import static dev.skein.api.operation.AccessLevel.ADMIN;
import static dev.skein.api.operation.AccessLevel.VIEW;
import static dev.skein.api.operation.Operation.operation;

import com.google.protobuf.Message;
import dev.skein.api.backend.ControlClient;
import dev.skein.api.operation.AccessLevel;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.Operation;
import dev.skein.api.operation.OperationBuilder;
import dev.skein.common.text.LetterCase;
import dev.skein.proto.v1.Condition;
import dev.skein.proto.v1.DrainPreview;
import dev.skein.proto.v1.NodeRows;
import dev.skein.proto.v1.NodeView;
import dev.skein.proto.v1.Overview;
import dev.skein.proto.v1.ResourceRows;
import dev.skein.proto.v1.RevisionView;
import dev.skein.proto.v1.ServiceRows;
import dev.skein.proto.v1.ServiceView;
import dev.skein.proto.v1.StackRows;
import dev.skein.proto.v1.StackView;
import dev.skein.proto.v1.TaskRows;
import dev.skein.proto.v1.ViewQuery;
import dev.skein.proto.v1.ViewsGrpc;
import dev.skein.proto.v1.ViewsGrpc.ViewsBlockingV2Stub;
import io.grpc.StatusException;
import java.util.List;

/// `/skein/v1/views`: the leader's summaries.
public record DashboardViewEndpoints(ControlClient control) {
  private static final String PAGED = "?search&sort&offset&limit";
  private static final String RATED = PAGED + "&condition";
  private static final int ROWS_MAX = 200;
  private static final int SEARCH_CHARS_MAX = 256;
  private static final List<String> CONDITIONS =
      List.of("healthy", "changing", "degraded", "failing", "idle");
  private static final List<String> SORTS = List.of("name", "updated");
  private static final List<String> RATED_SORTS =
      List.of("name", "updated", "condition", "cpu", "memory");

  public List<Operation<?, ?>> operations() {
    return List.of(
        view("overview", "overview", VIEW, Overview.class, ViewsBlockingV2Stub::getOverview),
        view("stacks" + RATED, "stacks", VIEW, StackRows.class, ViewsBlockingV2Stub::listStacks),
        view("stacks/{name}", "stack", VIEW, StackView.class, ViewsBlockingV2Stub::getStack),
        view(
            "stacks/{name}/revisions/{number}",
            "revision",
            VIEW,
            RevisionView.class,
            ViewsBlockingV2Stub::getRevision),
        view(
            "services" + RATED + "&stack&node",
            "services",
            VIEW,
            ServiceRows.class,
            ViewsBlockingV2Stub::listServices),
        view("services/{id}", "service", VIEW, ServiceView.class, ViewsBlockingV2Stub::getService),
        view(
            "tasks" + RATED + "&stack&service&node&all",
            "tasks",
            VIEW,
            TaskRows.class,
            ViewsBlockingV2Stub::listTasks),
        view("nodes" + RATED, "nodes", VIEW, NodeRows.class, ViewsBlockingV2Stub::listNodes),
        view("nodes/{id}", "node", VIEW, NodeView.class, ViewsBlockingV2Stub::getNode),
        view(
            "nodes/{id}/drain?moveVolumes",
            "drain",
            ADMIN,
            DrainPreview.class,
            ViewsBlockingV2Stub::previewDrain),
        view(
            "resources/{kind}" + PAGED + "&stack",
            "resources",
            VIEW,
            ResourceRows.class,
            ViewsBlockingV2Stub::listResources));
  }

  @FunctionalInterface
  private interface Call<A> {
    A on(ViewsBlockingV2Stub stub, ViewQuery query) throws StatusException;
  }

  private <A extends Message> Operation<?, ?> view(
      String route, String action, AccessLevel access, Class<A> type, Call<A> call) {
    var declared = operation("GET /skein/v1/views/" + route, "view." + action, access);
    return declared.answers(
        type,
        request -> {
          var query = query(request, declared.signature());
          return call.on(control.call(ViewsGrpc::newBlockingV2Stub), query);
        });
  }

  private static ViewQuery query(ApiRequest<?> request, OperationBuilder.Signature declared) {
    var query = ViewQuery.newBuilder();
    for (var name : List.of("name", "id", "kind")) {
      if (declared.path().contains("{" + name + "}")) {
        query.setRef(request.parameter(name));
      }
    }
    if (declared.path().contains("{number}")) {
      query.setRevision(number("number", request.parameter("number"), 1, Integer.MAX_VALUE));
    }
    var sorts = declared.query().contains("condition") ? RATED_SORTS : SORTS;
    for (var name : declared.query()) {
      var value = request.query(name);
      if (value == null || value.isEmpty()) {
        continue;
      }
      switch (name) {
        case "search" -> query.setSearch(search(value));
        case "stack" -> query.setStack(value);
        case "service" -> query.setService(value);
        case "node" -> query.setNode(value);
        case "all" -> query.setAll(request.flag(name));
        case "moveVolumes" -> query.setMoveVolumes(request.flag(name));
        case "offset" -> query.setOffset(number(name, value, 0, Integer.MAX_VALUE));
        case "limit" -> query.setLimit(number(name, value, 1, ROWS_MAX));
        case "sort" -> {
          requireOneOf(name, value.replaceFirst("^-", ""), sorts);
          query.setSort(value);
        }
        case "condition" -> {
          for (var word : value.split(",", -1)) {
            requireOneOf(name, word, CONDITIONS);
            query.addConditions(Condition.valueOf("CONDITION_" + LetterCase.upper(word)));
          }
        }
        default -> throw new IllegalArgumentException(name + " is no part of a ViewQuery");
      }
    }
    return query.build();
  }

  private static String search(String text) {
    if (text.length() > SEARCH_CHARS_MAX) {
      throw badRequest("invalid 'search' value: longer than " + SEARCH_CHARS_MAX + " characters");
    }
    return text.strip();
  }

  private static void requireOneOf(String name, String word, List<String> allowed) {
    if (!allowed.contains(word)) {
      throw badRequest(
          "invalid '%s' value '%s', expected one of %s"
              .formatted(name, word, String.join(", ", allowed)));
    }
  }

  private static int number(String name, String text, int min, int max) {
    var number = text.matches("[0-9]{1,10}") ? Long.parseLong(text) : -1;
    if (number < min || number > max) {
      throw badRequest(
          "invalid '%s' value '%s', expected a number from %d to %d"
              .formatted(name, text, min, max));
    }
    return (int) number;
  }
}
