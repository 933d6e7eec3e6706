package dev.skein.api.operation;

import dev.skein.api.http.Response;
import dev.skein.api.json.ProtoJson;
import dev.skein.proto.v1.UpdateWarnings;
import java.util.List;

/// The response to a change that has only warnings to report.
public final class WarningsReply {
  private WarningsReply() {}

  /// Without warnings the response is empty, as Docker's is.
  public static Response of(List<String> warnings) {
    var told = UpdateWarnings.newBuilder().addAllWarnings(warnings).build();
    return warnings.isEmpty() ? new Response.Empty(200) : Response.json(ProtoJson.toJson(told));
  }
}
