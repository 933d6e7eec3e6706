package dev.skein.api.http;

import com.google.protobuf.ByteString;

/// Answers all requests of a server, each on its own virtual thread. [ErrorResponses] turns
/// exceptions into answers.
@FunctionalInterface
public interface Responder {
  Response answer(RequestHead head, ByteString body) throws Exception;
}
