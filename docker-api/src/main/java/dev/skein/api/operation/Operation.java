package dev.skein.api.operation;

import com.google.protobuf.Empty;
import com.google.protobuf.Message;
import java.util.List;
import java.util.Set;

/// An entry of the API's table. Routing, the access check, the audit log and the OpenAPI document
/// all follow from it.
///
/// @param <Q> the request's body
/// @param <A> what the handler returns
public record Operation<Q extends Message, A>(
    OperationBuilder<Q> declaration, ReplyFormat<A> reply, Handler<Q, A> handler) {

  /// Answers a request on its own virtual thread, and may block.
  /// [dev.skein.api.http.ErrorResponses] turns exceptions into answers.
  @FunctionalInterface
  public interface Handler<Q extends Message, A> {
    A handle(ApiRequest<Q> request) throws Exception;
  }

  /// A [Handler] whose answer has no body.
  @FunctionalInterface
  public interface Action<Q extends Message> {
    void run(ApiRequest<Q> request) throws Exception;
  }

  /// Begins to declare an operation.
  ///
  /// @param route the method, the path and all parameters of the query, as in `DELETE
  ///   /images/{name...}?force&noprune`
  /// @param action unique, and the operation's name in the audit log. The word before its first dot
  ///   says what kind of object the path names: `service.update`.
  public static OperationBuilder<Empty> operation(String route, String action, AccessLevel access) {
    var words = List.of(route.split("[ ?&]"));
    var method = words.getFirst();
    var isRecorded = !method.equals("GET") || access == AccessLevel.KEYS;
    return new OperationBuilder<>(
        new OperationBuilder.Signature(
            method, words.get(1), words.subList(2, words.size()), action, access),
        new OperationBuilder.Body<>("", Empty.class, _ -> Empty.getDefaultInstance()),
        Set.of(),
        isRecorded ? AuditMode.ALWAYS : AuditMode.NEVER);
  }
}
