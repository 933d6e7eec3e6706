package dev.skein.api.operation;

import com.google.protobuf.Message;
import dev.skein.api.http.Response;
import java.util.List;
import java.util.Set;
import java.util.function.Function;

/// All parts of an [Operation] except its response.
public record OperationBuilder<Q extends Message>(
    Signature signature, Body<Q> body, Set<Quirk> quirks, AuditMode audit) {

  /// The parts that every operation must state; see [Operation#operation].
  public record Signature(
      String method, String path, List<String> query, String action, AccessLevel access) {}

  /// A request's body.
  ///
  /// @param mediaType empty without a body
  public record Body<Q extends Message>(
      String mediaType, Class<Q> type, Function<ApiRequest<?>, Q> reader) {}

  /// Declares that the body is the JSON of this message.
  public <M extends Message> OperationBuilder<M> takes(Class<M> type) {
    return takes(type, request -> request.parse(request.json(), type));
  }

  /// Declares a JSON body that may have further fields or other spellings.
  public <M extends Message> OperationBuilder<M> takes(
      Class<M> type, Function<ApiRequest<?>, M> reader) {
    return new OperationBuilder<>(
        signature, new Body<>(ReplyFormat.JSON, type, reader), quirks, audit);
  }

  /// Declares that the body is an [dev.skein.api.http.StreamedBody].
  public OperationBuilder<Q> takesBytes(String mediaType) {
    var bytes = new Body<>(mediaType, body.type(), body.reader());
    return new OperationBuilder<>(signature, bytes, quirks, audit);
  }

  /// Declares quirks, which only released operations of Docker's API may have.
  public OperationBuilder<Q> forDocker(Quirk... declared) {
    if (signature.path().startsWith("/skein/")) {
      throw new IllegalArgumentException(signature.path() + " must treat all clients alike");
    }
    return new OperationBuilder<>(signature, body, Set.of(declared), audit);
  }

  /// Replaces the default audit mode.
  public OperationBuilder<Q> audited(AuditMode how) {
    return new OperationBuilder<>(signature, body, quirks, how);
  }

  public <A> Operation<Q, A> answers(ReplyFormat<A> reply, Operation.Handler<Q, A> handler) {
    return new Operation<>(this, reply, handler);
  }

  /// Answers 200 with the JSON of the handler's message.
  public <A extends Message> Operation<Q, A> answers(
      Class<A> type, Operation.Handler<Q, A> handler) {
    return answers(ReplyFormat.message(200, type), handler);
  }

  /// Answers with a status alone.
  public Operation<Q, Response> answersEmpty(int status, Operation.Action<Q> action) {
    return answers(
        ReplyFormat.empty(status),
        request -> {
          action.run(request);
          return new Response.Empty(status);
        });
  }
}
